using System.Text.Json.Nodes;

namespace Quorate.Amqp.Door.Management.Definitions;

/// <summary>The errors of a definitions file, and the parts of it that are not imported.</summary>
internal sealed class Findings
{
    private const int MaxShownErrors = 20;

    private readonly List<string> _errors = [];
    private readonly OrderedDictionary<string, List<string>> _skipped = new(StringComparer.Ordinal);
    private int _errorCount;

    /// <summary>Records what prevents the import.</summary>
    public void Error(string subject, string problem)
    {
        if (++_errorCount <= MaxShownErrors) { _errors.Add($"{subject}: {problem}"); }
    }

    /// <summary>Records a part that is left out.</summary>
    public void Skip(string subject, string reason)
    {
        if (!_skipped.TryGetValue(reason, out List<string>? subjects)) { _skipped[reason] = subjects = []; }
        subjects.Add(subject);
    }

    /// <summary>Refuses the file if it has errors.</summary>
    /// <exception cref="ManagementException">It has.</exception>
    public void ThrowIfInvalid()
    {
        if (_errorCount == 0) { return; }
        string more = _errorCount > _errors.Count ? $"\n  and {_errorCount - _errors.Count} more" : "";
        throw ManagementException.Invalid(
            $"Nothing was imported. Correct these errors:\n  {string.Join("\n  ", _errors)}{more}");
    }

    /// <summary>Returns the parts that are left out, grouped by reason.</summary>
    public JsonArray Skipped() =>
    [
        .. _skipped.Select(static group => (JsonNode)new JsonObject
        {
            ["reason"] = group.Key,
            ["items"] = new JsonArray([.. group.Value.Distinct().Select(static item => (JsonNode)item)]),
        }),
    ];
}
