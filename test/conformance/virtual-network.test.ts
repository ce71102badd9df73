import { networkFlowSuite } from './suites/network-flow-control.ts';
import { networkFramesSuite } from './suites/network-frames.ts';
import { networkLifecycleSuite } from './suites/network-lifecycle.ts';
import { networkSendSuite } from './suites/network-send.ts';
import { virtualNetworkFactory } from './support/virtual-network-env.ts';

for (const seed of [1, 2]) {
  const name = `virtual (seed ${seed})`;
  const factory = virtualNetworkFactory(seed);
  networkFramesSuite(name, factory);
  networkFlowSuite(name, factory);
  networkSendSuite(name, factory);
  networkLifecycleSuite(name, factory);
}
