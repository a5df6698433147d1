using System.Globalization;
using System.Text.Json.Nodes;

namespace Quorate.Redis.Simulation;

/// <summary>How Redis stores a <see cref="MixedList"/>.</summary>
internal enum MixedForm
{
    /// <summary>As a string in the first key.</summary>
    Text,

    /// <summary>As a string that RENAME moves between the two keys.</summary>
    Token,

    /// <summary>As two Redis lists, one after the other. LMOVE shifts the border between them.</summary>
    Halves,
}

/// <summary>One list of the model <c>append</c>, in two Redis keys without a hash tag.</summary>
/// <param name="Form">How it is stored.</param>
/// <param name="Name">Its name in the history.</param>
internal sealed record MixedList(MixedForm Form, string Name)
{
    /// <summary>Takes the form, the name and the value of each step. An empty value reads the list.</summary>
    public const string Script = """
        local seen = {}
        for i = 1, #ARGV, 3 do
          local form, a, b, value = ARGV[i], ARGV[i + 1] .. '.a', ARGV[i + 1] .. '.b', ARGV[i + 2]
          local result
          if value == '' and form == 'Halves' then
            result = {redis.call('LRANGE', a, 0, -1), redis.call('LRANGE', b, 0, -1)}
          elseif value == '' then result = form == 'Token' and redis.call('MGET', a, b) or {redis.call('GET', a)}
          elseif form == 'Halves' then result = redis.call('RPUSH', b, value)
          elseif form == 'Token' and redis.call('EXISTS', b) == 1 then result = redis.call('APPEND', b, value)
          else result = redis.call('APPEND', a, value) end
          seen[#seen + 1] = result
        end
        return seen
        """;

    private const int ElementBytes = 120; // Five elements no longer fit into a key's record.

    /// <summary>The first key.</summary>
    public string First => Name + ".a";

    /// <summary>The second key.</summary>
    public string Second => Name + ".b";

    /// <summary>The keys that it uses.</summary>
    public string[] Keys => Form == MixedForm.Text ? [First] : [First, Second];

    /// <summary>Returns the values in the replies that its keys have given, in their order.</summary>
    public static IEnumerable<int> ValuesIn(object? reply) => reply switch
    {
        null => [],
        object?[] parts => parts.SelectMany(ValuesIn),
        string text => text.Split(' ', StringSplitOptions.RemoveEmptyEntries)
            .Select(static value => int.Parse(value, CultureInfo.InvariantCulture)),
        _ => throw new FormatException($"a list was read as {reply}"),
    };

    /// <summary>Returns a value as it is stored.</summary>
    public string Stored(int value) =>
        (value.ToString(CultureInfo.InvariantCulture) + " ").PadRight(Form == MixedForm.Halves ? ElementBytes : 0);

    /// <summary>Returns the command that reads one of its keys.</summary>
    public string[] Read(string key) => Form == MixedForm.Halves ? ["LRANGE", key, "0", "-1"] : ["GET", key];
}

/// <summary>An append to a list, or a read of it.</summary>
/// <param name="List">The list.</param>
/// <param name="Value">The appended value; 0 for a read.</param>
internal readonly record struct MixedStep(MixedList List, int Value)
{
    /// <summary>False for a read.</summary>
    public bool IsAppend => Value != 0;

    /// <summary>Its arguments for <see cref="MixedList.Script"/>.</summary>
    public string[] Arguments => [List.Form.ToString(), List.Name, IsAppend ? List.Stored(Value) : ""];

    /// <summary>The commands that do it, if they run atomically.</summary>
    public string[][] Commands => (List.Form, IsAppend) switch
    {
        (MixedForm.Text, true) => [["APPEND", List.First, List.Stored(Value)]],
        (MixedForm.Token, true) => [["EVAL", MixedList.Script, "2", .. List.Keys, .. Arguments]],
        (MixedForm.Halves, true) => [["RPUSH", List.Second, List.Stored(Value)]],
        (MixedForm.Token, false) => [["MGET", .. List.Keys]],
        _ => [.. List.Keys.Select(List.Read)],
    };

    /// <summary>Returns steps in the form of the history.</summary>
    /// <param name="steps">The steps.</param>
    /// <param name="replies">The reply to each; null before there is any.</param>
    public static JsonArray Json(MixedStep[] steps, object?[]? replies) => new(
    [
        .. steps.Select((step, i) => step.IsAppend
            ? new JsonArray("append", step.List.Name, step.Value)
            : new JsonArray("r", step.List.Name, replies is null ? null : Json(replies[i]))),
    ]);

    private static JsonArray Json(object? reply) =>
        new([.. MixedList.ValuesIn(reply).Select(static value => JsonValue.Create(value))]);
}
