using Quorate.Kafka.Machine;

namespace Quorate.Kafka.Door.Apis;

/// <summary>Finds what a request names more than once. Kafka refuses such a resource, and does nothing to it.</summary>
internal static class Repeated
{
    /// <summary>The refusal.</summary>
    public static Objection Refusal =>
        new(StreamError.InvalidRequest, "The request contains this entry more than once.");

    /// <summary>The names that occur more than once.</summary>
    public static HashSet<T> Among<T>(IEnumerable<T> names)
    {
        var seen = new HashSet<T>();
        return [.. names.Where(name => !seen.Add(name))];
    }
}
