// Runs the network conformance suites over Node's TLS stack, to which the addon's network delegates if it
// cannot use OpenSSL itself.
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
  createNetwork: () => overTls(createPorts({ debugPoison: true, nodeTls: true }).network, server, client),
  createOperations: () => new PortableFileOperations(),
});
networkFramesSuite('Node TLS', factory);
networkFlowSuite('Node TLS', factory);
networkSendSuite('Node TLS', factory);
networkLifecycleSuite('Node TLS', factory);
