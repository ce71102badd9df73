import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BrokerConfig } from './broker-config.ts';
import { usesRackAwareSelector } from './replica-selector.ts';
import { fileSettings } from './sources/load-settings.ts';

const PACKAGE = 'org.apache.kafka.common.replica';

function configWith(line: string): BrokerConfig {
  const file = `node.id=1\nprocess.roles=broker,controller\nlisteners=PLAINTEXT://:9092,CONTROLLER://:9093
controller.listener.names=CONTROLLER\n${line}\n`;
  return new BrokerConfig(fileSettings('f', Buffer.from(file)), { hostName: 'h', workingDirectory: '/' });
}

test('the rack-aware selector is enabled by its class name, and consumers otherwise fetch from the leader', () => {
  const config = configWith(`replica.selector.class=${PACKAGE}.RackAwareReplicaSelector`);
  assert.equal(usesRackAwareSelector(config), true);
  assert.deepEqual(config.warnings, []);
  for (const line of ['', 'replica.selector.class=', `replica.selector.class=${PACKAGE}.LeaderSelector`])
    assert.equal(usesRackAwareSelector(configWith(line)), false, line);
});

test('an unknown selector fails startup with a single line that lists the allowed values', () => {
  for (const [name, problem] of [
    [
      'com.example.Nearest',
      /^replica\.selector\.class = "com\.example\.Nearest" \(f, line 5\).*unknown selector; Odradek/,
    ],
    [
      `${PACKAGE}.RackAwareSelector`,
      /did you mean org\.apache\.kafka\.common\.replica\.RackAwareReplicaSelec/,
    ],
  ] as const)
    assert.throws(
      () => configWith(`replica.selector.class=${name}`),
      (error: Error) => {
        assert.equal(error.message.split('\n').filter((line) => line.includes('selector')).length, 1);
        assert.match(error.message, problem);
        return true;
      },
    );
});
