namespace Quorate.Kafka.Schemas;

/// <summary>The dotted names of Avro and Protobuf.</summary>
internal static class Names
{
    public const int MaxLength = 1024;

    public static bool IsLetter(char letter) => char.IsAsciiLetterOrDigit(letter) || letter == '_';

    public static string? Flaw(string name) =>
        name.Length is > 0 and <= MaxLength && !char.IsAsciiDigit(name[0]) && name.All(IsLetter)
            ? null
            : $"The name '{name}' is invalid. Use letters, digits and underscores, and do not start with a digit.";

    public static string Join(string scope, string name) => scope.Length == 0 ? name : $"{scope}.{name}";

    public static string Parent(string name) => name[..Math.Max(0, name.LastIndexOf('.'))];

    public static string Last(string name) => name[(name.LastIndexOf('.') + 1)..];
}
