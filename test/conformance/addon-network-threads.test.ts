import { AddonFileOperations } from '../../src/io/node/addon/file-operations.ts';
import { AddonNetwork } from '../../src/io/node/addon/network.ts';
import { networkFlowSuite } from './suites/network-flow-control.ts';
import { networkFramesSuite } from './suites/network-frames.ts';
import { networkLifecycleSuite } from './suites/network-lifecycle.ts';
import { networkSendSuite } from './suites/network-send.ts';
import { nodeNetworkFactory } from './support/node-network-env.ts';
import { withAddon } from './support/with-addon.ts';

withAddon('network with threads', (binding) => {
  const factory = nodeNetworkFactory({
    createNetwork: () => {
      const network = new AddonNetwork({ binding, poison: true });
      network.setThreads(2);
      return network;
    },
    createOperations: () => new AddonFileOperations(binding),
  });
  networkFramesSuite('threaded addon', factory);
  networkFlowSuite('threaded addon', factory);
  networkSendSuite('threaded addon', factory);
  networkLifecycleSuite('threaded addon', factory);
});
