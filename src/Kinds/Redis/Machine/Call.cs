using System.Text;
using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>
/// A command while it runs: its words, its reply, the data. What goes wrong is written as the reply by the method that finds it, which then says false: the handler
/// returns, having changed nothing.
/// </summary>
internal sealed class Call(Dataset data, ReplyWriter reply)
{
    /// <summary>The words; the first is the name.</summary>
    public required Arguments Words { get; init; }

    /// <summary>How many words there are.</summary>
    public int Count => Words.Count;

    /// <summary>A word.</summary>
    public ReadOnlySpan<byte> this[int index] => Words[index];

    /// <summary>Gets the reply.</summary>
    public ReplyWriter Reply => reply;

    /// <summary>The databases.</summary>
    public Dataset Data => data;

    /// <summary>The command's line in the table.</summary>
    public required CommandSpec Spec { get; init; }

    /// <summary>Runs other commands, as scripts do.</summary>
    public required CommandRunner Runner { get; init; }

    /// <summary>Random numbers, the same on every replica.</summary>
    public Prng Random => Runner.Random;

    /// <summary>True if it stands in a transaction or a script: then it never waits.</summary>
    public bool IsNested => Runner.IsNested;

    /// <inheritdoc cref="Dataset.IsLegacy"/>
    public bool IsLegacy => data.IsLegacy;

    /// <summary>True if its user may read keys that the command does not name.</summary>
    public bool MayReadAll => Runner.User?.MayReadAll(Spec, Words) ?? true;

    /// <summary>True if the commands that list or count keys must leave some out.</summary>
    public bool HidesKeys => Runner.User is { HasHiddenKeys: true } && Data.Level >= FeatureLevel.HiddenKeys;

    /// <summary>True if they must leave out this key.</summary>
    public bool Hides(ReadOnlySpan<byte> key) => HidesKeys && !Runner.User!.MayRead(key);

    /// <summary>True if a word is this option, in whatever case.</summary>
    public bool Is(int index, ReadOnlySpan<byte> option) => Ascii.EqualsIgnoreCase(Words[index], option);

    /// <summary>Looks up a key of any type.</summary>
    public Entry Open(int index) => data.Open(Words.Memory(index));

    /// <summary>Looks up a key that must be of a type if it is there.</summary>
    /// <remarks>Over a view, a poll ends here if the key exists. Only the polls of streams must look further.</remarks>
    public bool TryOpen(int index, KeyType type, out Entry entry)
    {
        entry = Open(index);
        if (!Check(entry, type)) { return false; }
        if (!Spec.IsPoll || data.CanWrite || !entry.IsThere || type == KeyType.Stream) { return true; }
        data.NeedsLog = true;
        return false;
    }

    /// <summary>True if a key is of a type or not there.</summary>
    public bool Check(Entry entry, KeyType type)
    {
        if (!entry.IsThere || entry.Head.Type == type) { return true; }
        reply.Error(Errors.WrongType);
        return false;
    }

    /// <summary>Reads a whole number.</summary>
    public bool TryInteger(int index, out long value, string error = Errors.NotAnInteger)
    {
        if (Numbers.TryInteger(Words[index], out value)) { return true; }
        reply.Error(error);
        return false;
    }

    /// <summary>Reads a whole number that may not be negative.</summary>
    public bool TryPositive(int index, out long value, string error = Errors.NotPositive)
    {
        if (Numbers.TryInteger(Words[index], out value) && value >= 0) { return true; }
        reply.Error(error);
        return false;
    }

    /// <summary>Reads a number with a fraction.</summary>
    public bool TryFloat(int index, out double value, string error = Errors.NotAFloat)
    {
        if (FloatText.TryParse(Words[index], IsLegacy, out value)) { return true; }
        reply.Error(error);
        return false;
    }

    /// <summary>Tells who listens that something has happened to a key.</summary>
    public void Notify(EventKind kind, ReadOnlySpan<byte> name, Entry entry) => data.Notify(kind, name, entry);

    /// <summary>Refuses the command with an error that ends with one of its words, and returns false.</summary>
    public bool Refuse(string error, int index)
    {
        reply.Error([.. Encoding.ASCII.GetBytes(error), .. FloatText.UpToZeroByte(this[index]).TrimEnd("\r\n"u8)]);
        return false;
    }

    /// <summary>
    /// Refuses a command that Redis would run, because of one of Quorate's own limits. A transaction or script around
    /// the command is undone.
    /// </summary>
    public bool RefuseAtLimit(string error) =>
        Runner.Scope is null ? Refuse(error) : throw new LimitReachedException(error);

    /// <summary>Refuses the command at Quorate's own limit, or with a plain error if Redis refuses it too.</summary>
    public bool RefuseAtLimit(string error, bool redisRefuses) => redisRefuses ? Refuse(error) : RefuseAtLimit(error);

    /// <summary>Refuses the command, and says false.</summary>
    public bool Refuse(string error)
    {
        reply.Error(error);
        return false;
    }
}
