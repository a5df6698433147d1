using System.Globalization;
using System.Text.Json.Nodes;

namespace Quorate.Conformance.Tests.Faults;

/// <summary>A step of the append model: it appends a value to a list or, without a value, reads the list.</summary>
internal sealed record ListStep(string Key, long? Value = null)
{
    public string Text => string.Create(CultureInfo.InvariantCulture, $"{Value}");

    /// <summary>What a read has returned.</summary>
    public IEnumerable<string>? Found { get; set; }

    /// <summary>Draws steps on different lists. If they write, the first one appends.</summary>
    public static ListStep[] Draw(LoadScene scene, RotatingKeys keys, Random random, int maxSteps, bool writes) =>
    [
        .. Enumerable.Range(0, 1 + random.Next(maxSteps)).Select(_ => keys.Pick(random)).Distinct().Select(
            (key, at) => new ListStep(key, writes && (at == 0 || random.Next(2) == 0) ? scene.NewValue() : null)),
    ];

    /// <summary>Returns the value of a <c>txn</c> in the history.</summary>
    public static JsonArray ToJson(IEnumerable<ListStep> steps) =>
    [
        .. steps.Select(static step => step.Value is null
            ? new JsonArray("r", step.Key, step.Found is null ? null : Texts(step.Found))
            : new JsonArray("append", step.Key, step.Text)),
    ];

    /// <summary>Returns strings as a JSON array.</summary>
    public static JsonArray Texts(IEnumerable<string> texts) => new([.. texts.Select(static text => (JsonNode)text)]);
}
