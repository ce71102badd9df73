import { Broker, type BrokerError, type StartOptions } from 'odradek';

const options: StartOptions = { settings: { 'num.partitions': '3' } };
const broker = await Broker.start(options);
void broker.failed.then((error: BrokerError) => console.error(error.message));
console.log(`listens on ${broker.bootstrapServers}, port ${broker.port.toFixed()}`);
await broker.close();

// @ts-expect-error: the port must be a number
void ((): Promise<Broker> => Broker.start({ port: '9092' }));
