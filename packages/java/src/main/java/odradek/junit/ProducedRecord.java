package odradek.junit;

/** The position of a produced record. */
public record ProducedRecord(int partition, long offset) {}
