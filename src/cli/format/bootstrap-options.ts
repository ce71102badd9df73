/**
 * Derives the initial voters and feature levels from the `odradek format` options and the node's config,
 * following the rules of `kafka-storage.sh`.
 */
import { BrokerError } from '../../base/broker-error.ts';
import type { Random } from '../../base/random.ts';
import { randomUuid } from '../../base/uuid.ts';
import type { NodeListeners } from '../../config/listener-config.ts';
import {
  type FeatureLevels,
  type InitialFeatureOptions,
  initialFeatureLevels,
} from '../../metadata/features/initial-features.ts';
import { METADATA_VERSION_FEATURE, type MetadataVersion } from '../../metadata/features/metadata-version.ts';
import { levelOfRelease, supportedReleases } from '../../metadata/features/releases.ts';
import { type InitialVoter, parseInitialVoters } from '../../node/format/initial-voters.ts';
import { parseKeyValuePairs, UsageError, parseInteger } from '../command-options.ts';
import type { FormatFlags } from './flags.ts';

/** The subset of `BrokerConfig` used here. */
export interface QuorumConfig {
  readonly nodeId: number;
  readonly isController: boolean;
  readonly quorumVoters: readonly unknown[];
  readonly controllerListenerNames: readonly string[];
  readonly listeners: Pick<NodeListeners, 'advertisedController'>;
}

type QuorumFlags = Pick<FormatFlags, 'standalone' | 'initialControllers' | 'noInitialControllers'>;

/**
 * Returns the voters to write to the metadata log, or null if the quorum is static or the node will join an
 * existing quorum. `--standalone` generates a random directory ID.
 * @throws UsageError
 */
export function resolveInitialVoters(
  flags: QuorumFlags,
  config: QuorumConfig,
  random: Random,
): InitialVoter[] | null {
  const { standalone = false, initialControllers } = flags;
  const hasStaticQuorum = config.quorumVoters.length > 0;
  if (hasStaticQuorum && (standalone || initialControllers !== undefined))
    throw new UsageError(
      `${standalone ? '--standalone' : '--initial-controllers'} creates a dynamic quorum, but ` +
        'controller.quorum.voters configures a static one; omit the option, or replace that setting with ' +
        'controller.quorum.bootstrap.servers',
    );
  if (initialControllers !== undefined) {
    const voters = parseInitialVoters(initialControllers);
    // A string is a parse error.
    if (typeof voters === 'string') throw new UsageError(`invalid --initial-controllers: ${voters}`);
    return voters;
  }
  if (standalone) return [standaloneVoter(config, random)];
  if (
    config.isController &&
    !hasStaticQuorum &&
    !isSelfContained(config) &&
    flags.noInitialControllers !== true
  )
    throw new UsageError(
      'no initial voters specified and controller.quorum.voters is not set; use --standalone, ' +
        '--initial-controllers or --no-initial-controllers',
    );
  return null;
}

/** A controller without a controller listener can only be the sole voter of a static quorum. */
function isSelfContained({ isController, listeners }: QuorumConfig): boolean {
  return isController && listeners.advertisedController.length === 0;
}

function standaloneVoter(config: QuorumConfig, random: Random): InitialVoter {
  if (!config.isController)
    throw new UsageError('--standalone requires a controller node; add "controller" to process.roles');
  const [name] = config.controllerListenerNames;
  const listener = config.listeners.advertisedController.find(({ listenerName }) => listenerName === name);
  if (listener === undefined)
    throw new UsageError(
      `--standalone requires a controller listener; add ${name ?? 'CONTROLLER'}://:9093 to ` +
        `listeners${name === undefined ? ' and set controller.listener.names=CONTROLLER' : ''}`,
    );
  const { host, port } = listener;
  return { nodeId: config.nodeId, host, port, directoryId: randomUuid(random) };
}

/**
 * Returns the initial level of every feature.
 * @throws UsageError
 */
export function resolveFeatureLevels(
  flags: Pick<FormatFlags, 'feature' | 'releaseVersion'>,
  config: QuorumConfig,
): FeatureLevels {
  const levels = new Map(
    Object.entries(parseKeyValuePairs('--feature', flags.feature ?? [])).map(([name, text]) => [
      name,
      parseInteger(`--feature ${name}`, text),
    ]),
  );
  if (flags.releaseVersion !== undefined && levels.has(METADATA_VERSION_FEATURE))
    throw new UsageError(
      `--feature ${METADATA_VERSION_FEATURE} and --release-version both set the metadata version; ` +
        'specify only one',
    );
  const hasDynamicQuorum = config.quorumVoters.length === 0 && !isSelfContained(config);
  const release =
    flags.releaseVersion === undefined ? {} : { metadataVersion: parseReleaseVersion(flags.releaseVersion) };
  return validateFeatureLevels({ levels, hasDynamicQuorum, ...release });
}

function parseReleaseVersion(release: string): MetadataVersion {
  const level = levelOfRelease(release);
  if (level !== null) return level;
  throw new UsageError(
    `unsupported --release-version "${release}": expected one of ${supportedReleases().join(', ')}`,
  );
}

function validateFeatureLevels(requested: InitialFeatureOptions): FeatureLevels {
  try {
    return initialFeatureLevels(requested);
  } catch (error) {
    if (!(error instanceof BrokerError)) throw error;
    throw new UsageError(`invalid --feature: ${error.message}`);
  }
}
