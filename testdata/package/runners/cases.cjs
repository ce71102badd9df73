// The tests that every runner executes. Each runner's file passes in its own API.
const JAAS =
  'org.apache.kafka.common.security.plain.PlainLoginModule required username="app" password="secret" user_app="secret";';
const SASL_ONLY = {
  listeners: 'SASL_PLAINTEXT://127.0.0.1:0',
  'security.inter.broker.protocol': 'SASL_PLAINTEXT',
  'sasl.enabled.mechanisms': 'PLAIN',
  'sasl.mechanism.inter.broker.protocol': 'PLAIN',
  'listener.name.sasl_plaintext.plain.sasl.jaas.config': JAAS,
};
const TIMEOUT_MS = 60_000;

module.exports = ({ test, expect, timers, Broker, BrokerError, Kafka }) => {
  const valuesOf = async (broker) => (await broker.records('orders')).map(({ value }) => String(value));

  test('the broker serves a client with every codec', async () => {
    const codecs = ['gzip', 'snappy', 'lz4', 'zstd'];
    const topics = Object.fromEntries(codecs.map((codec) => [codec, { configs: { 'compression.type': codec } }]));
    const broker = await Broker.start({ topics });
    const producer = new Kafka({ brokers: [broker.bootstrapServers], logLevel: 0 }).producer();
    await producer.connect();
    for (const topic of codecs) {
      await producer.send({ topic, messages: [{ value: topic.repeat(50_000) }] });
      await broker.produce(topic, new Uint8Array([1, 2]));
      const records = await broker.records(topic);
      expect(records.map(({ value }) => value)).toEqual([Buffer.from(topic.repeat(50_000)), Buffer.from([1, 2])]);
    }
    await producer.disconnect();
    await expect(broker.records('missing')).rejects.toThrow(BrokerError);
    await expect(Broker.start({ port: broker.port })).rejects.toMatchObject({ code: 'LISTEN_FAILED' });
    await expect(Broker.start({ dataDirectory: broker.dataDirectory })).rejects.toMatchObject({ code: 'DIRECTORY_LOCKED' });
    await broker.close();
  }, TIMEOUT_MS);

  test('a cluster survives the loss of a node', async () => {
    const cluster = await Broker.startCluster({ topics: ['orders'] });
    await cluster.produce('orders', 'before');
    await cluster.nodes[0].stop();
    await cluster.produce('orders', 'after');
    expect(await valuesOf(cluster)).toEqual(['before', 'after']);
    await cluster.close();
  }, TIMEOUT_MS);

  test('produce and records work with only a SASL listener', async () => {
    for (const start of [Broker.start, Broker.startCluster]) {
      const broker = await start({ topics: ['orders'], settings: SASL_ONLY });
      await broker.produce('orders', 'secured');
      expect(await valuesOf(broker)).toEqual(['secured']);
      await broker.close();
    }
  }, TIMEOUT_MS);

  test('the console and the registry run in child processes', async () => {
    const broker = await Broker.start({ topics: ['orders'], console: true, schemaRegistry: true });
    await broker.produce('orders', 'one');
    const page = await fetch(`${broker.consoleUrl}api/v1/topics/orders/records`);
    expect(await page.json()).toMatchObject({ records: [{ value: { data: 'one' } }] });
    const registered = await fetch(`${broker.schemaRegistryUrl}/subjects/orders-value/versions`, {
      method: 'POST',
      headers: { 'content-type': 'application/json' },
      body: JSON.stringify({ schema: '"string"' }),
    });
    expect(await registered.json()).toMatchObject({ id: 1 });
    await broker.close();
  }, TIMEOUT_MS);

  if (timers === undefined) return;
  for (const io of ['addon', 'portable']) {
    test(`the broker keeps real time under fake timers, with odradek.io=${io}`, async () => {
      timers.useFakeTimers({ now: 0 });
      try {
        const broker = await Broker.start({ topics: ['orders'], settings: { 'odradek.io': io } });
        await broker.produce('orders', 'one');
        timers.advanceTimersByTime(30 * 24 * 3_600_000);
        const [{ timestamp }] = await broker.records('orders');
        expect(timestamp).toBeGreaterThan(Date.now());
        expect(timers.getTimerCount()).toBe(0);
        await broker.close();
      } finally {
        timers.useRealTimers();
      }
    }, TIMEOUT_MS);
  }
};
