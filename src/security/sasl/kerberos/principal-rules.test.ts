import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parsePrincipalRules } from './principal-rules.ts';

test('the first rule that applies determines the user name', () => {
  const cases: readonly (readonly [rules: string, principal: string, user: string | null])[] = [
    ['DEFAULT', 'anna@HOME', 'anna'],
    ['DEFAULT', 'kafka/host@HOME', 'kafka'],
    ['DEFAULT', 'anna@OTHER', null],
    ['RULE:[1:$1@$0](.*@OTHER)s/@.*//', 'anna@OTHER', 'anna'],
    ['RULE:[1:$1@$0](.*@OTHER)s/@.*//', 'anna@OTHER.COM', null],
    ['RULE:[2:$2-$1],DEFAULT', 'kafka/host@HOME', 'host-kafka'],
    ['RULE:[2:$2-$1],DEFAULT', 'anna@HOME', 'anna'],
    ['RULE:[1:$1]s/n/m/', 'anna@HOME', 'amna'],
    ['RULE:[1:$1]s/n/m/g', 'anna@HOME', 'amma'],
    ['RULE:[1:$1]s/n/m/g/U', 'anna@HOME', 'AMMA'],
    ['RULE:[1:$1]/L', 'Anna@HOME', 'anna'],
    ['RULE:[1:$1](App\\..*)s/App\\.(.*)/$1/L', 'App.Billing@HOME', 'billing'],
    ['RULE:[1:$1]', 'HOST$0@HOME', 'HOST$0'],
    ['RULE:[1:$1@$0],DEFAULT', 'anna@HOME', null],
    ['RULE:[1:$1]s/.*//,DEFAULT', 'anna@HOME', null],
  ];
  for (const [rules, principal, user] of cases)
    assert.equal(parsePrincipalRules(rules.split(','))(principal, 'HOME'), user, `${rules} ${principal}`);
});

test('ambiguous and anonymous principals have no user name', () => {
  for (const name of ['a/b/c', 'anna\\@OTHER', 'kafka\\/host', 'ann\ufffd', 'WELLKNOWN/ANONYMOUS'])
    assert.equal(parsePrincipalRules(['DEFAULT'])(`${name}@HOME`, 'HOME'), null, name);
});

test('an invalid rule is rejected when it is parsed', () => {
  for (const rule of ['default', 'DEFAULT/L', 'RULE:[:$1]', 'RULE:[1:$1]/l', 'RULE:[1:$1]s/a/b'])
    assert.throws(() => parsePrincipalRules([rule]), /is not a valid rule/);
  assert.throws(() => parsePrincipalRules(['RULE:[1:$2]']), /refers to \$2; allowed: \$0 to \$1/);
  assert.throws(() => parsePrincipalRules(['RULE:[1:$1]([a)']), /not a supported regular expression/);
});
