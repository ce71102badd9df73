package odradek.junit;

/** A failed call to the broker. */
public final class OdradekException extends RuntimeException {
    private static final long serialVersionUID = 1L;

    private final String code;

    OdradekException(String code, String message) {
        this(code, message, null);
    }

    OdradekException(String code, String message, Throwable cause) {
        super(code + ": " + message, cause);
        this.code = code;
    }

    /** Returns a Kafka error name or another stable code, such as {@code CONFIG_INVALID}. */
    public String code() {
        return code;
    }
}
