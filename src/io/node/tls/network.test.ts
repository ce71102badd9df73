// Runs the network conformance suites over TLS, on the network that `createPorts` returns. The addon does not
// support TLS, so it delegates these connections to a `PortableNetwork`.
import { networkFlowSuite } from '../../../../test/conformance/suites/network-flow-control.ts';
import { networkFramesSuite } from '../../../../test/conformance/suites/network-frames.ts';
import { networkLifecycleSuite } from '../../../../test/conformance/suites/network-lifecycle.ts';
import { networkSendSuite } from '../../../../test/conformance/suites/network-send.ts';
import { nodeNetworkFactory } from '../../../../test/conformance/support/node-network-env.ts';
import { overTls, tlsClient, tlsServer } from '../../../../test/harness/security/tls.ts';
import { createPorts } from '../ports.ts';
import { PortableFileOperations } from '../portable/file-operations.ts';

const server = tlsServer();
const client = tlsClient();
const factory = nodeNetworkFactory({
  createNetwork: () => overTls(createPorts({ debugPoison: true }).network, server, client),
  createOperations: () => new PortableFileOperations(),
});
networkFramesSuite('TLS', factory);
networkFlowSuite('TLS', factory);
networkSendSuite('TLS', factory);
networkLifecycleSuite('TLS', factory);
