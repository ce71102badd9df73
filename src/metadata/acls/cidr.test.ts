import assert from 'node:assert/strict';
import { BlockList } from 'node:net';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { decodeAddress } from '../../protocol/principal-bytes.ts';
import { isInBlock, parseCidr } from './cidr.ts';

test('malformed blocks are rejected', () => {
  for (const text of [
    '10.0.0.0',
    '10.0.0.0/',
    '10.0.0/8',
    '10.0.0.256/8',
    '10.0.0.0/33',
    '10.0.0.0/-1',
    'host/8',
    '::/129',
    '1::2::3/8',
    'g::/8',
    '::ffff:10.0.0.0/104',
    '10.0.0.0/8/8',
  ])
    assert.equal(parseCidr(text), null, text);
});

test('a block contains only addresses of its own family, and IPv4-mapped addresses count as IPv4', () => {
  const contains = (block: string, host: string) => isInBlock(parseCidr(block) ?? assert.fail(block), host);
  assert.equal(contains('::/0', '10.0.0.1'), false);
  assert.equal(contains('0.0.0.0/0', '::1'), false);
  assert.equal(contains('0.0.0.0/0', ''), false);
  assert.equal(contains('10.0.0.0/8', '::ffff:10.1.2.3'), true);
  assert.equal(contains('fe80::/10', 'fe80:0:0:0:0:0:0:1%eth0'), true);
});

test("membership agrees with Node's BlockList for addresses that differ in one bit", async () => {
  for (const [family, bytes] of [
    ['ipv4', 4],
    ['ipv6', 16],
  ] as const) {
    const bit = fc.nat(8 * bytes - 1);
    const address = fc.uint8Array({ minLength: bytes, maxLength: bytes, min: 2 });
    await fc.assert(
      fc.property(address, fc.nat(8 * bytes), bit, (network, prefixBits, flipped) => {
        const host = Buffer.from(network);
        host.writeUInt8(host.readUInt8(flipped >> 3) ^ (0x80 >> (flipped % 8)), flipped >> 3);
        const [networkText, hostText] = [
          decodeAddress(Buffer.from(network)) ?? '',
          decodeAddress(host) ?? '',
        ];
        const expected = new BlockList();
        expected.addSubnet(networkText, prefixBits, family);
        const block = parseCidr(`${networkText}/${prefixBits}`) ?? assert.fail(networkText);
        assert.equal(isInBlock(block, hostText), expected.check(hostText, family));
      }),
    );
  }
});

test('IPv6 blocks may use the other spellings that Kafka accepts', () => {
  for (const text of ['[fe80::]/64', 'fe80::%eth0/64', '[fe80::%1]/64', 'fe80::/+64', 'fe80::/0064'])
    assert.deepEqual(parseCidr(text), parseCidr('fe80::/64'), text);
  assert.deepEqual(parseCidr('0fe80::/64'), parseCidr('fe80::/64'));
  for (const text of [
    '[fe80::/64',
    'fe80::%/64',
    '[10.0.0.0]/8',
    '10.0.0.0/+8',
    '10.0.0.0/008',
    '1fe80::/64',
  ])
    assert.equal(parseCidr(text), null, text);
});
