namespace Quorate.Kafka.Schemas;

/// <summary>The faults of a schema that other registries tolerate, each under a key that later versions keep.</summary>
internal sealed class Flaws(Budget budget)
{
    private readonly OrderedDictionary<string, string> _messages = [];

    public bool IsEmpty => _messages.Count == 0;

    /// <summary>Records a flaw. A message that has a line number needs a key that has none.</summary>
    public void Add(string message, string? key = null) =>
        _messages.TryAdd(budget.Pay(key ?? message), budget.Pay(message));

    /// <summary>Refuses the first flaw that an earlier version does not have.</summary>
    public void Refuse(Flaws? earlier = null)
    {
        foreach ((string key, string message) in _messages)
        {
            if (earlier?._messages.ContainsKey(key) != true) { throw new SchemaException(message); }
        }
    }
}
