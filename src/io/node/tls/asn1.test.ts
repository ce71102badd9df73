import assert from 'node:assert/strict';
import { test } from 'node:test';
import { childAt, contentOf, encodeDer, objectId, parseDer } from './asn1.ts';

const parse = (hex: string) => parseDer(Buffer.from(hex, 'hex'));

test('an OID may have arcs of any size', () => {
  const uuid = '06146983f09da7ebcfdee0c7a1a7b2c0948cc8f9d776';
  assert.equal(objectId(parse(uuid)), '2.25.329800735698586629295641978511506172918');
  assert.equal(objectId(parse('0603883703')), '2.999.3');
});

test('trailing data after the first value is ignored', () => {
  assert.equal(encodeDer(parse('30030201050a0a')).toString('hex'), '3003020105');
});

test('the content of chunked strings, BMP strings and bit strings is returned as encoded', () => {
  assert.equal(contentOf(parse('24070401ff04020102')).toString('hex'), 'ff0102');
  assert.equal(contentOf(parse('1e0420ac0041')).toString('hex'), '20ac0041');
  assert.equal(contentOf(parse('0303000500')).toString('hex'), '000500');
});

test('truncated values and missing fields are rejected', () => {
  assert.throws(() => parse('30050201'), /Too few bytes/);
  assert.throws(() => childAt(parse('3003020105'), 1), /field is missing/);
  assert.throws(() => childAt(parse('3003020105'), 0, 0), /constructed/);
});
