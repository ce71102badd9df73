import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ArrayNode;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.math.BigDecimal;
import java.time.Duration;
import java.time.Instant;
import java.time.LocalDate;
import java.time.LocalDateTime;
import java.time.LocalTime;
import java.time.Period;
import java.util.HexFormat;
import java.util.List;
import java.util.UUID;
import org.apache.avro.Conversions;
import org.apache.avro.Schema;
import org.apache.avro.data.TimeConversions;
import org.apache.avro.generic.GenericData;
import org.apache.avro.generic.GenericDatumReader;
import org.apache.avro.generic.GenericDatumWriter;
import org.apache.avro.io.DecoderFactory;
import org.apache.avro.io.EncoderFactory;
import org.apache.avro.util.TimePeriod;

/**
 * Converts logical types with Avro's Java library. Each case on standard input has the schema of an array, the
 * text of its only item, and bytes. The result has Java's bytes for the text and its value for the bytes.
 */
public class AvroLogicalOracle {
    public static void main(String[] args) throws IOException {
        GenericData data = new GenericData();
        List.of(
            new Conversions.DecimalConversion(),
            new Conversions.BigDecimalConversion(),
            new Conversions.UUIDConversion(),
            new Conversions.DurationConversion(),
            new TimeConversions.DateConversion(),
            new TimeConversions.TimeMillisConversion(),
            new TimeConversions.TimeMicrosConversion(),
            new TimeConversions.TimestampMillisConversion(),
            new TimeConversions.TimestampMicrosConversion(),
            new TimeConversions.TimestampNanosConversion(),
            new TimeConversions.LocalTimestampMillisConversion(),
            new TimeConversions.LocalTimestampMicrosConversion(),
            new TimeConversions.LocalTimestampNanosConversion()
        ).forEach(data::addLogicalTypeConversion);
        ObjectMapper json = new ObjectMapper();
        ArrayNode results = json.createArrayNode();
        for (JsonNode testCase : json.readTree(System.in)) {
            Schema schema = new Schema.Parser().parse(testCase.get("schema").asText());
            Object value = parse(schema.getElementType().getLogicalType().getName(), testCase.get("text").asText());
            ByteArrayOutputStream written = new ByteArrayOutputStream();
            new GenericDatumWriter<>(schema, data)
                .write(List.of(value), EncoderFactory.get().directBinaryEncoder(written, null));
            byte[] bytes = HexFormat.of().parseHex(testCase.get("hex").asText());
            List<?> read = new GenericDatumReader<List<?>>(schema, schema, data)
                .read(null, DecoderFactory.get().binaryDecoder(bytes, null));
            results.addObject()
                .put("hex", HexFormat.of().formatHex(written.toByteArray()))
                .put("parsed", value.toString())
                .put("read", read.get(0).toString());
        }
        json.writeValue(System.out, results);
    }

    private static Object parse(String logicalType, String text) {
        return switch (logicalType.replaceAll("-(millis|micros|nanos)$", "")) {
            case "decimal", "big-decimal" -> new BigDecimal(text);
            case "uuid" -> UUID.fromString(text);
            case "date" -> LocalDate.parse(text);
            case "time" -> LocalTime.parse(text);
            case "timestamp" -> Instant.parse(text);
            case "local-timestamp" -> LocalDateTime.parse(text);
            case "duration" -> {
                String[] parts = text.split("T");
                Period period = Period.parse(parts[0]);
                long millis = Duration.parse("PT" + parts[1]).toMillis();
                yield TimePeriod.of(period.toTotalMonths(), period.getDays(), millis);
            }
            default -> throw new IllegalArgumentException(logicalType);
        };
    }
}
