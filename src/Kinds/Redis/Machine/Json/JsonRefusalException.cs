namespace Quorate.Redis.Machine;

/// <summary>Refuses a JSON command that has neither written nor replied yet.</summary>
/// <param name="error">The error for the client.</param>
internal sealed class JsonRefusalException(string error) : Exception(error)
{
    public const string NoKey = "ERR could not perform this operation on a key that doesn't exist";
    public const string NoPath = "ERR Path does not exist";
    public const string TooDeep = "ERR recursion limit exceeded";

    public static string NoPathOr(string other) => $"{NoPath} or {other}";

    public static string Expected(string type) => $"WRONGTYPE wrong type of path value - expected {type}";
}
