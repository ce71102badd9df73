// Runs the network conformance suites with network threads, over plaintext and TLS.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { AddonFileOperations } from '../../src/io/node/addon/file-operations.ts';
import { AddonNetwork } from '../../src/io/node/addon/network.ts';
import { overTls, tlsClient, tlsServer } from '../harness/security/tls.ts';
import { networkFlowSuite } from './suites/network-flow-control.ts';
import { networkFramesSuite } from './suites/network-frames.ts';
import { networkLifecycleSuite } from './suites/network-lifecycle.ts';
import { networkSendSuite } from './suites/network-send.ts';
import { nodeNetworkFactory } from './support/node-network-env.ts';
import { withAddon } from './support/with-addon.ts';

withAddon('network with threads', (binding) => {
  for (const protocol of ['plaintext', 'TLS']) {
    const name = `threaded addon ${protocol}`;
    const threadBytes = { received: 0, sent: 0 };
    const createNetwork = (): AddonNetwork => {
      const network = new AddonNetwork({ binding, poison: true });
      network.setThreads(2);
      const shutdown = network.shutdown.bind(network);
      network.shutdown = (done) => {
        threadBytes.received += network.threadBytes('received');
        threadBytes.sent += network.threadBytes('sent');
        shutdown(done);
      };
      if (protocol === 'TLS') overTls(network, tlsServer(), tlsClient());
      return network;
    };
    const factory = nodeNetworkFactory({
      createNetwork,
      createOperations: () => new AddonFileOperations(binding),
    });
    networkFramesSuite(name, factory);
    networkFlowSuite(name, factory);
    networkSendSuite(name, factory);
    networkLifecycleSuite(name, factory);
    test(`${name} network: the preceding tests used the threads in both directions`, () => {
      assert.ok(threadBytes.received > 30e6 && threadBytes.sent > 30e6, JSON.stringify(threadBytes));
    });
  }
});
