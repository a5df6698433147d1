namespace Quorate.Redis.Machine;

/// <summary>Redis' words for what goes wrong, as clients look for them.</summary>
internal static class Errors
{
    public const string WrongType = "WRONGTYPE Operation against a key holding the wrong kind of value";
    public const string Syntax = "ERR syntax error";
    public const string NotAnInteger = "ERR value is not an integer or out of range";
    public const string NotPositive = "ERR value is out of range, must be positive";
    public const string OutOfRange = "ERR value is out of range";
    public const string NotNegatable =
        "ERR value is out of range, value must between -9223372036854775807 and 9223372036854775807";
    public const string NotAFloat = "ERR value is not a valid float";
    public const string OutOfMemory = "OOM command not allowed when used memory > 'maxmemory'.";
    public const string OverQuota = OutOfMemory + " The keyspace has reached its quota: delete keys, or raise it with "
        + "quorate keyspace update NAME --quota-bytes BYTES";
    public const string NoSuchKey = "ERR no such key";
    public const string IndexOutOfRange = "ERR index out of range";
    public const string Overflow = "ERR increment or decrement would overflow";
    public const string NotFinite = "ERR increment would produce NaN or Infinity";
    public const string TooLong = "ERR string exceeds maximum allowed size (proto-max-bulk-len)";
    public const string SameObject = "ERR source and destination objects are the same";
    public const string DatabaseRange = "ERR DB index is out of range";
    public const string InvalidCursor = "ERR invalid cursor";
    public const string NumkeysPositive = "ERR numkeys should be greater than 0";
    public const string CountPositive = "ERR count should be greater than 0";
    public const string TimeoutNegative = "ERR timeout is negative";
    public const string TimeoutNotAFloat = "ERR timeout is not a float or out of range";

    public const string ScriptCrossed = "a script may only use keys of the slot in which the keys lie that it is given: give them one tag, as in {user1}:name and {user1}:age";

    public static string InvalidExpiry(string command) => $"ERR invalid expire time in '{command}' command";

    public static string Arity(string command) => $"ERR wrong number of arguments for '{command}' command";
}
