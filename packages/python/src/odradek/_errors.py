class OdradekError(Exception):
    """A failed call. ``code`` is a Kafka error name or another stable code, such as ``CONFIG_INVALID``."""

    def __init__(self, code: str, message: str) -> None:
        super().__init__(code, message)
        self.code = code
        self.message = message

    def __str__(self) -> str:
        return f"{self.code}: {self.message}"
