using Quorate.Kafka.Machine.Registry;

namespace Quorate.Kafka.Door.Registry;

/// <summary>Ends a request to the schema registry with an error response.</summary>
internal sealed class RegistryException(RegistryError error, string message) : Exception(message)
{
    public RegistryException(RegistryReply refusal)
        : this(refusal.Error, refusal.Message)
    {
    }

    public RegistryError Error => error;

    /// <summary>The HTTP status.</summary>
    public int Status => (int)error < 1000 ? (int)error : (int)error / 100;

    public static RegistryException Unavailable() =>
        new(RegistryError.Unavailable, "The keyspace has no leader, or is too busy. Nothing has changed; try again.");

    public static RegistryException NotLoggedIn() => new(
        RegistryError.Unauthorized, "Send the name and password of a Kafka user with HTTP Basic authentication.");

    public static RegistryException Unsupported(string field) =>
        new(RegistryError.NotPermitted, $"Quorate does not support '{field}'. Remove it from the request.");
}
