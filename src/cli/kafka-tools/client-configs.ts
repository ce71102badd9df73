/** The part of `kafka-configs` that manages quotas and SCRAM credentials. */
import {
  alterClientQuotas,
  describeClientQuotas,
  type QuotaEntity,
} from '../../client/admin/client-quotas.ts';
import type { ConfigChange } from '../../client/admin/configs.ts';
import { describeScramUsers, removeScramPassword, setScramPassword } from '../../client/admin/scram-users.ts';
import { MAX_ITERATIONS, MIN_ITERATIONS, SCRAM_MECHANISMS } from '../../security/sasl/scram.ts';
import { quotaProblems } from '../../security/unmatchable.ts';
import { parseInteger, UsageError } from '../command-options.ts';
import { parseQuotaValue } from '../configs/quotas.ts';
import type { Session } from '../session.ts';
import type { Entity } from './config-options.ts';

/** In the order of Kafka's output. */
const ENTITY_LABELS = { user: 'user-principal', 'client-id': 'client-id', ip: 'ip' };

export async function alterClientConfigs(
  { admin, note, ports: { secrets } }: Session,
  entities: readonly Entity[],
  changes: readonly ConfigChange[],
): Promise<void> {
  const entity = toQuotaEntity(entities);
  const credentials = changes.flatMap(({ name, value }) => {
    const mechanism = SCRAM_MECHANISMS.find((candidate) => candidate.name === name);
    return mechanism === undefined
      ? []
      : { mechanism, secret: value === null ? null : parseSecret(name, value) };
  });
  if (credentials.length === 0) {
    const quotas = Object.fromEntries(
      changes.map((change) => [change.name, parseQuotaValue(entity, change)]),
    );
    if (Object.values(quotas).some((value) => value !== null))
      for (const problem of quotaProblems(entity)) note(`Warning: ${problem}`);
    await alterClientQuotas(admin, entity, quotas);
    return;
  }
  const { user } = entity;
  if (typeof user !== 'string' || entities.length > 1 || credentials.length < changes.length)
    throw new UsageError('SCRAM credentials require a single named user and cannot be combined with quotas');
  for (const { mechanism, secret } of credentials) {
    if (secret === null) await removeScramPassword(admin, user, mechanism);
    else
      await setScramPassword(admin, user, secret.password, {
        mechanism,
        iterations: secret.iterations,
        secrets,
      });
  }
}

function parseSecret(
  mechanism: string,
  text: string,
): { readonly password: string; readonly iterations: number } {
  const [, count = '-1', password] = /^(?:iterations=(-?\d+),)?password=(.+)$/s.exec(text) ?? [];
  if (password === undefined)
    throw new UsageError(`invalid ${mechanism}: expected [password=...] or [iterations=N,password=...]`);
  const iterations =
    count === '-1' ? MIN_ITERATIONS : parseInteger('iterations', count, MIN_ITERATIONS, MAX_ITERATIONS);
  return { password, iterations };
}

export async function describeClientConfigs(session: Session, entities: readonly Entity[]): Promise<void> {
  for (const { entity, quotas } of await describeClientQuotas(session.admin, toQuotaEntity(entities))) {
    if (Object.keys(entity).length !== entities.length || entities.some(({ kind }) => !(kind in entity)))
      continue;
    const labels = Object.entries(ENTITY_LABELS)
      .filter(([kind]) => kind in entity)
      .map(([kind, label]) =>
        entity[kind] === null ? `the default ${label}` : `${label} '${entity[kind]}'`,
      );
    const values = Object.entries(quotas).map(
      ([name, value]) => `${name}=${Number.isInteger(value) ? value.toFixed(1) : value}`,
    );
    session.out(`Quota configs for ${labels.join(', ')} are ${values.join(', ')}`);
  }
  if (entities.some(({ kind, name }) => kind !== 'user' || name === null)) return;
  for (const { user, credentials } of await describeScramUsers(session.admin, [])) {
    if (user !== (entities[0]?.name ?? user)) continue;
    const values = credentials.map(({ mechanism, iterations }) => `${mechanism}=iterations=${iterations}`);
    session.out(`SCRAM credential configs for user-principal '${user}' are ${values.join(', ')}`);
  }
}

function toQuotaEntity(entities: readonly Entity[]): QuotaEntity {
  return Object.fromEntries(entities.flatMap(({ kind, name }) => (name === undefined ? [] : [[kind, name]])));
}
