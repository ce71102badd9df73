import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HexFormat;
import java.util.LinkedHashMap;
import java.util.List;
import org.apache.avro.AvroRuntimeException;
import org.apache.avro.NameValidator;
import org.apache.avro.Schema;
import org.apache.avro.SchemaCompatibility;
import org.apache.avro.generic.GenericData;
import org.apache.avro.generic.GenericDatumReader;
import org.apache.avro.generic.GenericDatumWriter;
import org.apache.avro.io.DecoderFactory;
import org.apache.avro.io.Encoder;
import org.apache.avro.io.EncoderFactory;

/**
 * Reports what Avro's Java library, configured as in Confluent's registry, makes of schemas and values.
 * Reads a JSON array of cases from standard input and writes an array of results to standard output.
 */
public class AvroOracle {
    private static final ObjectMapper JSON = new ObjectMapper();

    public static void main(String[] args) throws IOException {
        ArrayNode results = JSON.createArrayNode();
        for (JsonNode testCase : JSON.readTree(System.in)) {
            ObjectNode result = results.addObject();
            Schema first = parse(testCase, "first", result);
            Schema second = testCase.has("second") ? parse(testCase, "second", result) : null;
            if (first != null && second != null) {
                result.put("backward", canRead(second, first)).put("forward", canRead(first, second));
            }
            ArrayNode encodings = result.putArray("encodings");
            for (JsonNode value : testCase.path("values")) {
                encode(first, value.asText(), encodings.addObject());
            }
        }
        JSON.writeValue(System.out, results);
    }

    /** Stores the schema's texts under the key, or null if it is invalid. */
    @SuppressWarnings("deprecation")
    private static Schema parse(JsonNode testCase, String key, ObjectNode result) {
        try {
            Schema.Parser parser = new Schema.Parser(NameValidator.STRICT_VALIDATOR);
            List<Schema> references = new ArrayList<>();
            for (JsonNode text : testCase.path("references")) references.add(parser.parse(text.asText()));
            Schema schema = parser.parse(testCase.get(key).asText());
            result.putObject(key)
                .put("canonical", schema.toString(references, false))
                .put("resolved", schema.toString());
            return schema;
        } catch (RuntimeException | StackOverflowError invalid) {
            result.putNull(key);
            return null;
        }
    }

    private static boolean canRead(Schema reader, Schema writer) {
        try {
            return SchemaCompatibility.checkReaderWriterCompatibility(reader, writer).getType()
                == SchemaCompatibility.SchemaCompatibilityType.COMPATIBLE;
        } catch (AvroRuntimeException ambiguousAlias) {
            return false;
        }
    }

    /** Converts a value from the JSON encoding to the binary one, with and without sized blocks. */
    private static void encode(Schema schema, String json, ObjectNode result) {
        // The reader keeps the order of map entries, which the bytes depend on.
        GenericData model = new GenericData().setFastReaderEnabled(false);
        GenericDatumReader<Object> reader = new GenericDatumReader<>(schema, schema, model) {
            @Override
            protected Object newMap(Object old, int size) {
                return new LinkedHashMap<>();
            }
        };
        try {
            Object value = reader.read(null, DecoderFactory.get().jsonDecoder(schema, json));
            ByteArrayOutputStream plain = new ByteArrayOutputStream();
            ByteArrayOutputStream blocks = new ByteArrayOutputStream();
            EncoderFactory factory = new EncoderFactory().configureBlockSize(64);
            write(schema, value, factory.binaryEncoder(plain, null));
            write(schema, value, factory.blockingBinaryEncoder(blocks, null));
            result.put("plain", HexFormat.of().formatHex(plain.toByteArray()));
            result.put("blocks", HexFormat.of().formatHex(blocks.toByteArray()));
        } catch (IOException | RuntimeException error) {
            result.put("error", error.toString());
        }
    }

    private static void write(Schema schema, Object value, Encoder encoder) throws IOException {
        new GenericDatumWriter<>(schema).write(value, encoder);
        encoder.flush();
    }
}
