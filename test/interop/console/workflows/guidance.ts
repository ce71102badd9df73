/** Links between the pages, disabled actions, warnings, and the configuration for a new client. */
import assert from 'node:assert/strict';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import process from 'node:process';
import type { GroupDetail } from '../../../../src/gateway/api/groups/model.ts';
import { KafkaTools } from '../../../harness/brokers/kafka-tools.ts';
import { ODRADEK_PROGRAM } from '../../../harness/brokers/odradek-broker.ts';
import type { ConsoleFixture, Workflow } from '../../../harness/console/workflow.ts';
import { toolOrSkip } from '../../../harness/environment.ts';
import { expectErrors } from '../../../harness/error-guard.ts';
import { IS_FULL } from '../../../harness/rounds.ts';
import { run } from '../../../harness/run.ts';
import { retryUntilPasses } from '../../../harness/wait.ts';
import { click, submit } from './topics.ts';

export const GUIDANCE_WORKFLOWS: readonly Workflow[] = [
  { name: 'guidance: topics, subjects, groups and brokers link to each other', only: 'plain', run: links },
  { name: 'guidance: a risky change shows its warning first', only: 'plain', run: warnings },
  { name: 'guidance: denied actions are disabled and name the permission', only: 'secured', run: denied },
  { name: 'guidance: granting access ends with a working client configuration', only: 'secured', run: grant },
  ...(IS_FULL
    ? [
        {
          name: 'guidance: a lost schemas topic is explained and restored',
          only: 'secured',
          run: restore,
        } as const,
      ]
    : []),
];

async function createTopicWithUsers({ api, cli }: ConsoleFixture, name: string): Promise<void> {
  await api('POST', 'topics', { name, partitionCount: 1, replicationFactor: 3 });
  await api('POST', `topics/${name}/records`, { records: [{ value: 'first' }] });
  await api('POST', 'schemas', { subject: `${name}-value`, type: 'AVRO', schema: '"string"' });
  await cli(['groups', 'reset-offsets', `${name}-app`, '-t', name, '--to-earliest', '--execute']);
}

async function links(fixture: ConsoleFixture): Promise<void> {
  const { page, goto } = fixture;
  const follow = async (name: string | RegExp, tab?: string): Promise<void> => {
    if (tab !== undefined) await page.getByRole('tab', { name: tab }).click();
    await page.getByRole('link', { name, exact: true }).first().click();
    await page.getByRole('heading', { name, exact: true, level: 1 }).waitFor();
  };
  await createTopicWithUsers(fixture, 'parcels');
  await goto('topics/parcels?tab=partitions');
  await follow('parcels-value');
  await follow('parcels');
  await follow('parcels-app', 'Groups');
  await follow(/^Broker \d/);
  await follow('parcels-app', 'Coordinated groups');
  await follow('parcels');
  await follow(/^Broker \d/, 'Partitions');
  await follow('parcels', 'Topics');
}

async function warnings({ page, goto, checkPage, api }: ConsoleFixture): Promise<void> {
  await api('POST', 'schemas', { subject: 'risky-value', type: 'AVRO', schema: '"string"' });
  await goto('topics/_schemas?tab=configs');
  await click(page, 'Delete topic');
  await page.getByText('Deleting it deletes every schema').waitFor();
  await page.getByLabel('Force this change').waitFor();
  await click(page, 'Cancel');
  await click(page, 'Edit min.insync.replicas');
  await page.getByLabel('Value').fill('4');
  await page.getByText('would exceed the replication factor of _schemas').waitFor();
  await checkPage('topic-risk');
  // Submits within the same task as the edit, before the warning can appear.
  await page.evaluate(`(async () => {
    const input = document.querySelector('dialog input');
    input.value = '3';
    input.dispatchEvent(new Event('input'));
    await null;
    input.form.requestSubmit();
  })()`);
  await page.getByText('Nothing has changed yet').waitFor();
  await page.getByText('would equal the replication factor').waitFor();
}

async function denied(fixture: ConsoleFixture): Promise<void> {
  await createTopicWithUsers(fixture, 'vouchers');
  await fixture.api('GET', 'group?groupId=vouchers-app');
  const adminViewMs = Date.now();
  const { page, url, goto, checkPage } = await fixture.openAs('voucher-reader', [
    { resource: 'topic', name: 'vouchers', operations: ['read', 'alter'] },
    { resource: 'group', name: 'vouchers-app', operations: ['describe'] },
  ]);
  const expectDenied = async (name: string, permission: string): Promise<void> => {
    await page
      .getByRole('button', { name, disabled: true })
      .and(page.getByTitle(`You need ${permission}.`))
      .first()
      .waitFor();
  };
  await goto('topics/vouchers?tab=partitions');
  await expectDenied('Delete topic', 'Delete on topic vouchers');
  await expectDenied('Reassign replicas', 'Alter on the cluster');
  await page.getByRole('button', { name: 'Delete topic' }).press('Enter');
  await checkPage('topic-denied');
  assert.equal(await page.getByRole('dialog').count(), 0);
  assert.ok(await page.getByRole('button', { name: 'Add partitions' }).isEnabled());
  await page.getByRole('link', { name: 'vouchers-value' }).click();
  await expectDenied('New version', 'Write on topic vouchers');
  await goto('groups/detail?id=vouchers-app');
  await expectDenied('Skip record', 'Read on group vouchers-app');
  const { lagHistory } = (await (
    await page.request.get(`${url}api/v1/group?groupId=vouchers-app`)
  ).json()) as GroupDetail;
  assert.ok((lagHistory[0]?.timeMs ?? 0) > adminViewMs, "another user's samples are not visible");
  await goto('topics');
  await click(page, 'Create topic');
  await page.getByLabel('Name', { exact: true }).fill('coupons');
  await page.getByText('You need Create on topic coupons.').waitFor();
}

async function grant({ t, page, goto, checkPage, api, cluster }: ConsoleFixture): Promise<void> {
  const kcat = toolOrSkip(t, 'kcat');
  if (kcat === null) return;
  await api('POST', 'users', { name: 'mailer', password: 'mailer-secret', mechanisms: ['SCRAM-SHA-512'] });
  await api('POST', 'topics', { name: 'emails', partitionCount: 1 });
  await api('POST', 'topics/emails/records', { records: [{ value: 'welcome' }] });
  const certificates = join(cluster.directory, 'certificates');
  await run(process.execPath, [ODRADEK_PROGRAM, 'certificates', 'mailer', '-d', certificates], {
    timeoutMs: 15_000,
  });
  await goto('acls?principal=mailer');
  await click(page, 'Create ACLs');
  await page.getByRole('radio', { name: 'Consumer' }).check();
  await page.getByLabel('Topic', { exact: true }).fill('emails');
  await page.getByLabel('Group', { exact: true }).fill('mailers');
  await click(page, 'Create 3 ACLs');
  assert.equal(await page.getByLabel('Authentication').inputValue(), 'SCRAM-SHA-512');
  const save = async (client: string, method: string): Promise<string> => {
    await page.getByLabel('Authentication').selectOption(method);
    await page.getByRole('radio', { name: client }).check();
    const text = await page.getByRole('group', { name: 'Client configuration' }).innerText();
    assert.match(text, /^group\.id=mailers$/m);
    const path = join(cluster.directory, '..', `${client}.properties`);
    writeFileSync(
      path,
      text
        .replace('<PASSWORD>', 'mailer-secret')
        .replace('<CA_FILE>', join(certificates, 'ca.crt'))
        .replaceAll('<CERTIFICATE_AND_KEY_FILE>', join(certificates, 'mailer.pem')),
    );
    return path;
  };
  const args = [
    '-F',
    await save('librdkafka', 'Certificate'),
    '-C',
    '-t',
    'emails',
    '-o',
    'beginning',
    '-c',
    '1',
    '-X',
    'fetch.wait.max.ms=10',
  ];
  const { stdout, stderr } = await run(kcat, args, { timeoutMs: 15_000 });
  assert.equal(stdout, 'welcome\n', stderr);
  const java = await save('Java', 'SCRAM-SHA-512');
  await checkPage('client-config');
  const tools = IS_FULL ? await KafkaTools.orSkip(t) : null;
  if (tools === null) return;
  const servers = /^bootstrap\.servers=(.*)$/m.exec(readFileSync(java, 'utf8'))?.[1] ?? '';
  const listed = await tools.run(
    'org.apache.kafka.tools.TopicCommand',
    ['--bootstrap-server', servers, '--command-config', java, '--list'],
    { timeoutMs: 30_000 },
  );
  assert.equal(listed.stdout.trim(), 'emails', listed.stderr);
}

async function restore({ page, goto, checkPage, api }: ConsoleFixture): Promise<void> {
  const register = (subject: string): Promise<unknown> =>
    api('POST', 'schemas', { subject, type: 'AVRO', schema: '"string"' });
  await register('before-value');
  expectErrors('registry.schemas_lost');
  await api('DELETE', 'topics/_schemas?force=true');
  await retryUntilPasses(async () =>
    assert.notDeepEqual(await api('GET', 'schemas/status'), { readOnlyReason: null }),
  );
  await goto('schemas');
  await page.getByRole('alert').getByText('_schemas').waitFor();
  await checkPage('schemas-lost');
  await click(page, 'Restore');
  await submit(page, 'Restore schemas');
  await register('after-value');
}
