import type { Logger } from '../base/logger.ts';
import { TimerWheel } from '../base/timer-wheel.ts';
import { createMemoryBudget, type MemoryBudget } from '../base/memory-budget.ts';
import { MetadataCache } from '../broker/cluster/metadata-cache.ts';
import { TopicSettingsCache } from '../broker/replicas/topic-settings.ts';
import type { PeerSecurity } from '../security/peer-security.ts';
import type { BrokerConfig } from '../config/broker-config.ts';
import { DynamicBrokerConfigs } from '../config/dynamic/dynamic-broker-configs.ts';
import type { LogEnvironment } from '../log/log-environment.ts';
import { createPeerSecurity } from '../security/create-peer-security.ts';
import { nodeTls } from '../security/tls/node-tls.ts';
import { Counters } from '../server/counters.ts';
import type { BrokerPorts } from './broker-ports.ts';
import { warnOnRejections } from './memory-warnings.ts';
import { NodeStorage } from './node-storage.ts';

/** The dependencies that a node's components share. Unlike `NodeParts`, they exist before startup. */
export interface NodeContext {
  readonly config: BrokerConfig;
  readonly dynamicConfigs: DynamicBrokerConfigs;
  readonly topicSettings: TopicSettingsCache;
  readonly ports: BrokerPorts;
  readonly logger: Logger;
  readonly memory: MemoryBudget;
  readonly storage: NodeStorage;
  readonly environment: LogEnvironment;
  readonly timerWheel: TimerWheel;
  readonly counters: Counters;
  readonly metadataCache: MetadataCache;
  readonly interBrokerSecurity: PeerSecurity;
}

export function createNodeContext(config: BrokerConfig, ports: BrokerPorts, logger: Logger): NodeContext {
  const { clock, compute, random } = ports;
  const storage = new NodeStorage(config, ports, logger);
  const { disk } = storage;
  const memory = createMemoryBudget(ports.memoryLimits, config.get('odradek.memory.limit.bytes'));
  warnOnRejections(memory, clock, logger);
  const dynamicConfigs = new DynamicBrokerConfigs(config);
  nodeTls(config).setLogger(logger, () => clock.monotonicMs());
  return {
    config,
    dynamicConfigs,
    topicSettings: new TopicSettingsCache(dynamicConfigs),
    ports,
    logger,
    memory,
    storage,
    environment: {
      clock,
      disk,
      compute,
      logger,
      memory,
      random: random.fork(),
      headroomOf: (path) => disk.headroomOf(path),
    },
    timerWheel: new TimerWheel(clock),
    counters: new Counters(),
    metadataCache: new MetadataCache(),
    interBrokerSecurity: createPeerSecurity(ports, config, config.listeners.interBrokerName ?? ''),
  };
}
