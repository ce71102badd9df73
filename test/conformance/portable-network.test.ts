import { PortableFileOperations } from '../../src/io/node/portable/file-operations.ts';
import { PortableNetwork } from '../../src/io/node/portable/network.ts';
import { networkFlowSuite } from './suites/network-flow-control.ts';
import { networkFramesSuite } from './suites/network-frames.ts';
import { networkLifecycleSuite } from './suites/network-lifecycle.ts';
import { networkSendSuite } from './suites/network-send.ts';
import { nodeNetworkFactory } from './support/node-network-env.ts';

const factory = nodeNetworkFactory({
  createNetwork: (clock) => new PortableNetwork({ clock, debugPoison: true }),
  createOperations: () => new PortableFileOperations(),
});
networkFramesSuite('portable', factory);
networkFlowSuite('portable', factory);
networkSendSuite('portable', factory);
networkLifecycleSuite('portable', factory);
