package odradek

// Error describes a failed call. Use [errors.As] to inspect it.
type Error struct {
	// Code is a Kafka error name or another stable code, such as CONFIG_INVALID.
	Code    string
	Message string
}

func (e *Error) Error() string {
	return "odradek: " + e.Code + ": " + e.Message
}
