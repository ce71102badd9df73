// Runs the network conformance suites over the addon's TLS. The network has no fallback to Node's TLS stack,
// so these tests fail if the addon cannot use OpenSSL.
import { networkFlowSuite } from '../../../../../test/conformance/suites/network-flow-control.ts';
import { networkFramesSuite } from '../../../../../test/conformance/suites/network-frames.ts';
import { networkLifecycleSuite } from '../../../../../test/conformance/suites/network-lifecycle.ts';
import { networkSendSuite } from '../../../../../test/conformance/suites/network-send.ts';
import { nodeNetworkFactory } from '../../../../../test/conformance/support/node-network-env.ts';
import { withAddon } from '../../../../../test/conformance/support/with-addon.ts';
import { overTls, tlsClient, tlsServer } from '../../../../../test/harness/security/tls.ts';
import { AddonFileOperations } from '../file-operations.ts';
import { AddonNetwork } from '../network.ts';

withAddon('TLS', (binding) => {
  const server = tlsServer();
  const client = tlsClient();
  const factory = nodeNetworkFactory({
    createNetwork: () => overTls(new AddonNetwork({ binding, poison: true }), server, client),
    createOperations: () => new AddonFileOperations(binding),
  });
  networkFramesSuite('addon TLS', factory);
  networkFlowSuite('addon TLS', factory);
  networkSendSuite('addon TLS', factory);
  networkLifecycleSuite('addon TLS', factory);
});
