import java.io.BufferedReader;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Random;
import java.util.UUID;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.consumer.ConsumerRecords;
import org.apache.kafka.clients.consumer.KafkaConsumer;
import org.apache.kafka.clients.producer.Callback;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.errors.WakeupException;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.ByteArraySerializer;

/**
 * Runs producers and tailing consumers for the `workloads` benchmark. Reads one command per line from stdin,
 * with tab-separated arguments, and prints one line of JSON for each. Exits with code 1 on any error.
 *
 * <pre>
 * open SESSION TOPIC PARTITIONS KEYS PRODUCERS CONSUMERS [NAME=VALUE]...
 * gc                                             collects garbage, so that a round rarely has to
 * run SESSION RECORDS_PER_SECOND MILLISECONDS    runs a round; a rate of 0 is unlimited
 * close SESSION
 * </pre>
 */
public class WorkloadClient {
  static final int RECORD_BYTES = 1024;
  /** Every value starts with this prefix, followed by its sequence number within the round. */
  static final String PREFIX = "{\"sequence\":\"";
  static final int SEQUENCE_DIGITS = 8;
  static final int MAX_ROUND_DELIVERIES = 10_000_000;
  static final int RECURRING_KEYS = 20_000;
  static final int DRAIN_TIMEOUT_SECONDS = 60;
  /** Far more data than fits in a batch, so that compression never sees the same value twice. */
  static final byte[][] VALUES = jsonValues(4096);
  static final Callback FAIL_ON_ERROR = (metadata, error) -> {
    if (error != null) fail(error);
  };

  /** Per delivery of a record to a consumer: the time at which the record was due, then its latency. */
  static final long[] NANOS = new long[MAX_ROUND_DELIVERIES];

  /** See `Keys` in catalog.ts. */
  enum Keys { NONE, RANDOM, RECURRING }

  public static void main(String[] args) throws Exception {
    Thread.setDefaultUncaughtExceptionHandler((thread, error) -> fail(error));
    Map<String, Session> sessions = new HashMap<>();
    BufferedReader input = new BufferedReader(new InputStreamReader(System.in));
    for (String line; (line = input.readLine()) != null; ) {
      String[] words = line.split("\t");
      String reply = "{}";
      switch (words[0]) {
        case "open" -> sessions.put(words[1], new Session(words));
        case "gc" -> System.gc();
        case "run" -> reply = sessions.get(words[1]).run(Integer.parseInt(words[2]), Long.parseLong(words[3]));
        case "close" -> sessions.remove(words[1]).close();
        default -> throw new IllegalArgumentException("Unknown command: " + line);
      }
      System.out.println(reply);
    }
    System.exit(0);
  }

  static void fail(Throwable error) {
    error.printStackTrace();
    Runtime.getRuntime().halt(1);
  }

  /** The producers and consumers of one topic. */
  static class Session {
    final String topic;
    final Keys keys;
    final List<Integer> recurringKeys = new ArrayList<>();
    final List<KafkaProducer<byte[], byte[]>> producers = new ArrayList<>();
    final List<KafkaConsumer<byte[], byte[]>> consumers = new ArrayList<>();
    final List<Thread> consumerThreads = new ArrayList<>();
    final Random random = new Random(1);
    volatile Round round;

    Session(String[] words) {
      topic = words[2];
      keys = Keys.valueOf(words[4]);
      if (keys == Keys.RECURRING) for (int i = 0; i < RECURRING_KEYS; i++) recurringKeys.add(i);
      Map<String, Object> settings = new HashMap<>();
      for (int i = 7; i < words.length; i++) settings.put(words[i].split("=")[0], words[i].split("=", 2)[1]);
      for (int i = 0; i < Integer.parseInt(words[5]); i++)
        producers.add(new KafkaProducer<>(settings, new ByteArraySerializer(), new ByteArraySerializer()));
      List<TopicPartition> partitions = new ArrayList<>();
      for (int i = 0; i < Integer.parseInt(words[3]); i++) partitions.add(new TopicPartition(topic, i));
      // A leader that is still creating a partition may reject a producer's first batch and accept its
      // second. The first would then be out of order forever, so send one record to each partition and wait
      // for it.
      KafkaProducer<byte[], byte[]> first = producers.get(0);
      for (TopicPartition partition : partitions)
        first.send(new ProducerRecord<>(topic, partition.partition(), keyOf(0), VALUES[0]), FAIL_ON_ERROR);
      first.flush();
      for (int i = 0; i < Integer.parseInt(words[6]); i++) {
        var consumer = new KafkaConsumer<>(settings, new ByteArrayDeserializer(), new ByteArrayDeserializer());
        consumer.assign(partitions);
        for (TopicPartition partition : partitions) consumer.seek(partition, 1);
        consumers.add(consumer);
        int index = i;
        consumerThreads.add(new Thread(() -> consume(index)));
      }
      consumerThreads.forEach(Thread::start);
    }

    /**
     * At a fixed rate, latency counts from the time a record was due, not from when it was sent. A stall that
     * blocks the producer therefore counts against every record it delays (no coordinated omission).
     */
    String run(int recordsPerSecond, long durationMs) throws InterruptedException {
      Collections.shuffle(recurringKeys, random);
      int fanOut = consumers.size();
      Round current = new Round(fanOut);
      round = current;
      long start = System.nanoTime();
      int sent = 0;
      for (; sent < MAX_ROUND_DELIVERIES / fanOut; sent++) {
        long due = recordsPerSecond == 0 ? System.nanoTime() : start + sent * 1_000_000_000L / recordsPerSecond;
        if (due - start >= durationMs * 1_000_000) break;
        for (long wait; (wait = due - System.nanoTime()) > 0; ) LockSupport.parkNanos(wait);
        Arrays.fill(NANOS, sent * fanOut, (sent + 1) * fanOut, due);
        send(sent);
      }
      int deliveries = sent * fanOut;
      current.awaitConsumed(deliveries);
      double seconds = (System.nanoTime() - start) / 1e9;
      producers.forEach(KafkaProducer::flush);
      Arrays.sort(NANOS, 0, deliveries);
      return String.format(
          Locale.ROOT,
          "{\"records\":%d,\"seconds\":%f,\"p50Ms\":%f,\"p99Ms\":%f}",
          sent, seconds, NANOS[deliveries / 2] / 1e6, NANOS[(int) (deliveries * 0.99)] / 1e6);
    }

    void send(int sequence) {
      byte[] value = VALUES[sequence % VALUES.length].clone();
      for (int i = SEQUENCE_DIGITS - 1, rest = sequence; i >= 0; i--, rest /= 10)
        value[PREFIX.length() + i] = (byte) ('0' + rest % 10);
      ProducerRecord<byte[], byte[]> record = new ProducerRecord<>(topic, keyOf(sequence), value);
      producers.get(sequence % producers.size()).send(record, FAIL_ON_ERROR);
    }

    byte[] keyOf(int sequence) {
      if (keys == Keys.NONE) return null;
      int user = sequence;
      if (keys == Keys.RANDOM) user = random.nextInt(1_000_000);
      else if (sequence < RECURRING_KEYS) user = recurringKeys.get(sequence);
      return ("user-" + user).getBytes(StandardCharsets.UTF_8);
    }

    void consume(int index) {
      KafkaConsumer<byte[], byte[]> consumer = consumers.get(index);
      try {
        while (true) {
          ConsumerRecords<byte[], byte[]> records = consumer.poll(Duration.ofSeconds(1));
          if (!records.isEmpty()) round.onConsumed(index, records);
        }
      } catch (WakeupException closed) {
        consumer.close();
      }
    }

    void close() throws InterruptedException {
      producers.forEach(KafkaProducer::close);
      consumers.forEach(KafkaConsumer::wakeup);
      for (Thread thread : consumerThreads) thread.join();
    }
  }

  /** Checks that every consumer reads every record of a round exactly once and unchanged. */
  static class Round {
    final int fanOut;
    final BitSet seen = new BitSet();
    final CountDownLatch done = new CountDownLatch(1);
    int consumed = 0;
    int expected = -1;

    Round(int fanOut) {
      this.fanOut = fanOut;
    }

    synchronized void onConsumed(int consumer, ConsumerRecords<byte[], byte[]> records) {
      long now = System.nanoTime();
      int body = PREFIX.length() + SEQUENCE_DIGITS;
      for (ConsumerRecord<byte[], byte[]> record : records) {
        byte[] value = record.value();
        int sequence = 0;
        for (int i = PREFIX.length(); i < body; i++) sequence = sequence * 10 + value[i] - '0';
        if (!Arrays.equals(value, body, value.length, VALUES[sequence % VALUES.length], body, RECORD_BYTES))
          throw new IllegalStateException("Record " + sequence + " is corrupt");
        int delivery = sequence * fanOut + consumer;
        if (seen.get(delivery)) throw new IllegalStateException("Record " + sequence + " was consumed twice");
        seen.set(delivery);
        NANOS[delivery] = now - NANOS[delivery];
        consumed++;
      }
      if (consumed == expected) done.countDown();
    }

    void awaitConsumed(int deliveries) throws InterruptedException {
      synchronized (this) {
        expected = deliveries;
        if (consumed == expected) done.countDown();
      }
      done.await(DRAIN_TIMEOUT_SECONDS, TimeUnit.SECONDS);
      synchronized (this) {
        if (consumed != expected || seen.nextClearBit(0) != expected)
          throw new IllegalStateException("Expected " + expected + " records but consumed " + consumed);
      }
    }
  }

  /** Returns order events of exactly RECORD_BYTES, with repeated field names and random values. */
  static byte[][] jsonValues(int count) {
    String[] states = {"created", "paid", "packed", "shipped", "delivered", "returned"};
    Random random = new Random(1);
    byte[][] values = new byte[count][];
    for (int i = 0; i < count; i++) {
      StringBuilder json = new StringBuilder(PREFIX + "0".repeat(SEQUENCE_DIGITS));
      json.append("\",\"orderId\":\"").append(new UUID(random.nextLong(), random.nextLong()));
      json.append("\",\"items\":[");
      while (json.length() < RECORD_BYTES - 120)
        json.append("{\"sku\":\"SKU-").append(random.nextInt(1_000_000))
            .append("\",\"quantity\":").append(1 + random.nextInt(9))
            .append(",\"priceCents\":").append(random.nextInt(100_000))
            .append(",\"state\":\"").append(states[random.nextInt(states.length)]).append("\"},");
      json.setLength(json.length() - 1);
      json.append("],\"token\":\"");
      while (json.length() < RECORD_BYTES - 2) json.append(Character.forDigit(random.nextInt(16), 16));
      values[i] = json.append("\"}").toString().getBytes(StandardCharsets.UTF_8);
    }
    return values;
  }
}
