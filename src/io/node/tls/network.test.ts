// Runs the network conformance suites over TLS, on the same network as the addon's plaintext connections.
import { networkFlowSuite } from '../../../../test/conformance/network-flow.ts';
import { networkFramesSuite } from '../../../../test/conformance/network-frames.ts';
import { networkLifecycleSuite } from '../../../../test/conformance/network-life.ts';
import { networkSendSuite } from '../../../../test/conformance/network-send.ts';
import { nodeNetworkFactory } from '../../../../test/conformance/node-network-world.ts';
import { overTls, tlsClient, tlsServer } from '../../../../test/harness/tls.ts';
import { createPorts } from '../ports.ts';
import { PortableFileOperations } from '../portable/file-operations.ts';

const server = tlsServer();
const client = tlsClient();
const factory = nodeNetworkFactory({
  makeNetwork: () => overTls(createPorts({ debugPoison: true }).network, server, client),
  makeOperations: () => new PortableFileOperations(),
});
networkFramesSuite('secured', factory);
networkFlowSuite('secured', factory);
networkSendSuite('secured', factory);
networkLifecycleSuite('secured', factory);
