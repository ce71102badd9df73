import { AddonFileOperations } from '../../src/io/node/addon/file-operations.ts';
import { AddonNetwork } from '../../src/io/node/addon/network.ts';
import { withAddon } from './support/with-addon.ts';
import { networkFlowSuite } from './suites/network-flow-control.ts';
import { networkFramesSuite } from './suites/network-frames.ts';
import { networkLifecycleSuite } from './suites/network-lifecycle.ts';
import { networkSendSuite } from './suites/network-send.ts';
import { nodeNetworkFactory } from './support/node-network-env.ts';

withAddon('network', (binding) => {
  const factory = nodeNetworkFactory({
    createNetwork: () => new AddonNetwork({ binding, poison: true }),
    createOperations: () => new AddonFileOperations(binding),
  });
  networkFramesSuite('addon', factory);
  networkFlowSuite('addon', factory);
  networkSendSuite('addon', factory);
  networkLifecycleSuite('addon', factory);
});
