/** `/config` and `/mode`, for the registry, a context or a subject. */
import { z } from 'zod';
import { registryError } from '../errors.ts';
import { COMPATIBILITY_LEVELS, Config, type Mode } from '../state/records.ts';
import { deleteConfig, deleteMode, ownConfig, ownMode, updateConfig, updateMode } from '../state/settings.ts';
import {
  contextOf,
  isContextScope,
  isValidScope,
  isValidSubject,
  qualify,
  type Scope,
} from '../../../schema/subjects.ts';
import type { Call, RestRoute } from './call.ts';
import { requireValidRules } from './schema-json.ts';

const SETTABLE_MODES: readonly Mode[] = ['READWRITE', 'READONLY', 'READONLY_OVERRIDE', 'IMPORT'];

/** Requests call the level `compatibility`. */
const ConfigBody = Config.omit({ compatibilityLevel: true }).extend({ compatibility: z.string().nullish() });
const ModeBody = z.object({ mode: z.string().nullable() });

export const SETTINGS_ROUTES: readonly RestRoute[] = ['', '/:subject'].flatMap((suffix): RestRoute[] => [
  { method: 'GET', path: `/config${suffix}`, handle: getConfig },
  { method: 'PUT', path: `/config${suffix}`, handle: putConfig },
  { method: 'DELETE', path: `/config${suffix}`, handle: removeConfig },
  { method: 'GET', path: `/mode${suffix}`, handle: getMode },
  { method: 'PUT', path: `/mode${suffix}`, handle: putMode },
  { method: 'DELETE', path: `/mode${suffix}`, handle: removeMode },
]);

async function getConfig(call: Call): Promise<Config> {
  const scope = await readScope(call);
  const state = await call.reader.catchUp();
  const effective = state.effectiveConfig(scope);
  if (call.flag('defaultToGlobal')) return effective;
  const config = ownConfig(state, scope);
  if (config === undefined)
    throw registryError(
      'CONFIG_NOT_FOUND',
      `Subject '${scope}' does not have subject-level compatibility configured`,
    );
  return { ...config, compatibilityLevel: config.compatibilityLevel ?? effective.compatibilityLevel };
}

async function putConfig(call: Call): Promise<object> {
  const scope = await alterScope(call);
  const { compatibility, ...changes } = await call.body(ConfigBody, 'UNPROCESSABLE');
  const level = COMPATIBILITY_LEVELS.find((name) => name === compatibility?.toUpperCase());
  if (typeof compatibility === 'string' && level === undefined) {
    const message = `Invalid compatibility level. Valid values are ${COMPATIBILITY_LEVELS.join(', ')}`;
    throw registryError('INVALID_COMPATIBILITY_LEVEL', message);
  }
  if (changes.alias !== undefined && !isValidSubject(qualify(changes.alias, contextOf(scope ?? ''))))
    throw registryError('INVALID_SUBJECT', `The specified alias '${changes.alias}' is not valid.`);
  requireValidRules(changes.defaultRuleSet);
  requireValidRules(changes.overrideRuleSet);
  const update = compatibility === undefined ? changes : { ...changes, compatibilityLevel: level };
  const { compatibilityLevel, ...rest } = await call.write((state) => updateConfig(state, scope, update));
  return { ...rest, compatibility: compatibilityLevel };
}

async function removeConfig(call: Call): Promise<Config> {
  const scope = await alterScope(call);
  return await call.write((state) => deleteConfig(state, scope));
}

async function getMode(call: Call): Promise<object> {
  const scope = await readScope(call);
  const state = await call.reader.catchUpLocally();
  const { readOnlyReason: reason, image } = call.reader;
  if (image.mirror !== null) return { mode: 'READONLY', reason, mirror: image.mirror.name };
  const mode = call.flag('defaultToGlobal') ? state.effectiveMode(scope) : ownMode(state, scope);
  if (mode === undefined)
    throw registryError('MODE_NOT_FOUND', `Subject '${scope}' does not have subject-level mode configured`);
  return reason === null ? { mode } : { mode: 'READONLY', reason, restorable: call.reader.needsRestore };
}

async function putMode(call: Call): Promise<object> {
  const scope = await alterScope(call);
  const body = await call.body(ModeBody, 'INVALID_MODE');
  if (body.mode === null)
    return await call.write((state) => ({
      records: state.tombstones({ type: 'MODE', subject: scope }),
      response: {},
    }));
  const mode = SETTABLE_MODES.find((name) => name === body.mode?.toUpperCase());
  if (mode === undefined)
    throw registryError('INVALID_MODE', `Invalid mode. Valid values are ${SETTABLE_MODES.join(', ')}`);
  if (mode === 'IMPORT') await call.requireAdmin();
  return { mode: await call.write((state) => updateMode(state, scope, mode, call.flag('force'))) };
}

async function removeMode(call: Call): Promise<object> {
  const scope = await alterScope(call);
  return { mode: await call.write((state) => deleteMode(state, scope, call.flag('recursive'))) };
}

/** Every user may read the settings of a context, because its subjects inherit them. */
async function readScope(call: Call): Promise<Scope> {
  const { scope } = call;
  if (scope !== null && !isContextScope(scope)) await call.require('DESCRIBE', [scope]);
  return scope;
}

async function alterScope(call: Call): Promise<Scope> {
  const { scope } = call;
  if (!isValidScope(scope))
    throw registryError('INVALID_SUBJECT', `The specified subject '${scope}' is not valid.`);
  if (scope === null || isContextScope(scope)) await call.requireAdmin();
  else await call.require('ALTER_CONFIGS', [scope]);
  return scope;
}
