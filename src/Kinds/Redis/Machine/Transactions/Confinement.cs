using System.Text;

namespace Quorate.Redis.Machine;

/// <summary>
/// Keeps the commands of a transaction across shards, and those of its scripts, to what its locks protect. Their
/// results then stay the same between the trial and Settle.
/// </summary>
/// <param name="keys">The locked keys, with true for a written one. Null on a scratch machine.</param>
internal sealed class Confinement(IReadOnlyDictionary<string, bool>? keys)
{
    private int _published;

    /// <summary>True at Settle, which no limit may refuse.</summary>
    public bool IsSettling { get; init; }

    /// <summary>What each PUBLISH has returned. Settle repeats the trial's numbers.</summary>
    public List<long> Receivers { get; init; } = [];

    /// <summary>True if the results get the <see cref="RedisPart.MessagesMark"/>.</summary>
    public bool MarksMessages { get; init; }

    /// <summary>Says why no transaction across shards can have a command; null if it can.</summary>
    public static string? ObjectionTo(CommandSpec spec) =>
        (spec.IsOfMachine && !spec.Keys.IsEmpty && spec.Name != "watch")
        || spec.Name is "ping" or "echo" or "time" or "select" or "publish"
            ? null
            : $"'{spec.Name}' cannot run in a transaction across shards; send it alone";

    /// <summary>Throws <see cref="LimitReachedException"/> if a command needs what is not locked.</summary>
    public void Check(CommandSpec spec, Arguments words)
    {
        if (spec.ScriptHandler is not null) { return; } // It reads nothing that locks would have to protect.
        if (ObjectionTo(spec) is { } objection) { throw new LimitReachedException($"ERR {objection}"); }
        if (keys is null) { return; }
        if (KeyLocks.HasPatterns(spec, words))
        {
            throw new LimitReachedException("ERR SORT cannot use a BY or GET pattern in this transaction");
        }

        bool isWrite = KeyLocks.Writes(spec, words);
        foreach ((int place, _) in CommandKeys.Of(spec, words))
        {
            if (!keys.TryGetValue(Encoding.Latin1.GetString(words[place]), out bool mayWrite) || (isWrite && !mayWrite))
            {
                throw new LimitReachedException(
                    "ERR a script in a transaction across shards must declare every key that it uses");
            }
        }
    }

    /// <summary>Returns the reply of a PUBLISH that reaches so many subscribers now.</summary>
    public long Published(long receivers)
    {
        if (_published == Receivers.Count) { Receivers.Add(receivers); }
        return Receivers[_published++];
    }
}
