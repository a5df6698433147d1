namespace Quorate.Kafka.Schemas;

/// <summary>The annotations that say what a number of days or fractions of a second means.</summary>
internal static class TimeUnits
{
    private const string Connect = "org.apache.kafka.connect.data.";
    private const string Debezium = "io.debezium.time.";

    /// <summary>Returns Avro's name for a logical type of Avro, Kafka Connect or Debezium, or null.</summary>
    public static string? Of(string? name) => name switch
    {
        "date" or Connect + "Date" or Debezium + "Date" => "date",
        "time-millis" or Connect + "Time" or Debezium + "Time" => "time-millis",
        "time-micros" or Debezium + "MicroTime" => "time-micros",
        Debezium + "NanoTime" => "time-nanos",
        "timestamp-millis" or Connect + "Timestamp" or Debezium + "Timestamp" => "timestamp-millis",
        "timestamp-micros" or Debezium + "MicroTimestamp" => "timestamp-micros",
        "timestamp-nanos" or Debezium + "NanoTimestamp" => "timestamp-nanos",
        "local-timestamp-millis" or "local-timestamp-micros" or "local-timestamp-nanos" => name,
        _ => name?.StartsWith(Debezium, StringComparison.Ordinal) == true ? name : null,
    };
}
