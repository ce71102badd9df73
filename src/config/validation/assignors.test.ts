import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ASSIGNOR_NAMES } from '../../coordinator/group/consumer/assignment/target-changes.ts';
import { SERVER_ASSIGNORS } from './assignors.ts';
import { BrokerConfig } from '../broker-config.ts';
import { fileSettings } from '../sources/load-settings.ts';

function configWith(line: string): BrokerConfig {
  const file = `node.id=1\nprocess.roles=broker,controller\nlisteners=PLAINTEXT://:9092,CONTROLLER://:9093
controller.listener.names=CONTROLLER\n${line}\n`;
  return new BrokerConfig(fileSettings('f', Buffer.from(file)), { hostName: 'h', workingDirectory: '/' });
}

test('assignors are accepted by short name and by class name', () => {
  const javaPackage = 'org.apache.kafka.coordinator.group.assignor';
  configWith(`group.consumer.assignors=${javaPackage}.RangeAssignor,uniform`);
  configWith(`group.share.assignors=${javaPackage}.SimpleAssignor`);
  assert.deepEqual([...new Set(SERVER_ASSIGNORS['group.consumer.assignors'].values())], ASSIGNOR_NAMES);
});

test('an unknown assignor fails startup with a suggestion', () => {
  for (const [line, problem] of [
    [
      'group.consumer.assignors=uniform,rang',
      /unknown assignor rang \(did you mean range\?\).*allowed: uniform, range/,
    ],
    [
      'group.consumer.assignors=com.example.RackAssignor',
      /unknown assignor com\.example\.RackAssignor; Odradek/,
    ],
    [
      'group.consumer.assignors=org.apache.kafka.coordinator.group.assignor.UniformAssigner',
      /did you mean org\.apache\.kafka\.coordinator\.group\.assignor\.UniformAssignor\?/,
    ],
    ['group.share.assignors=uniform', /unknown assignor uniform; Odradek.*allowed: simple/],
  ] as const)
    assert.throws(() => configWith(line), problem);
});
