using Quorate.Core;

namespace Quorate.Kafka.Machine.Groups;

/// <summary>The groups that were worked on, in memory; those that have changed are written once for all commands that are published together.</summary>
internal sealed class GroupBook
{
    /// <summary>Longest name, in characters: ours, since it is a part of keys.</summary>
    public const int MostNameCharacters = 1000;

    private const int MostKept = 10_000;
    private const long MostKeptBytes = 64 * 1024 * 1024;
    private const long ShortLife = 10 * 60 * 1000; // Of a group that nobody joins, and that has no offsets.

    private readonly Dictionary<string, Group> _kept = new(StringComparer.Ordinal);
    private readonly List<Group> _changed = []; // In the order of their first change.

    /// <summary>Bytes that the members of all groups in memory take, about.</summary>
    public long Bytes { get; set; }

    /// <summary>For the values of rows.</summary>
    public ByteWriter Buffer { get; } = new();

    /// <summary>Forgets what is in memory.</summary>
    public void Forget()
    {
        _kept.Clear();
        _changed.Clear();
        Bytes = 0;
    }

    /// <summary>A group; null if there is none of that name.</summary>
    public Group? Find(IStoreReader store, string name)
    {
        if (_kept.TryGetValue(name, out Group? group)) { return group; }
        if (!store.TryGet(StreamRows.Group(name), out ReadOnlySpan<byte> value)) { return null; }
        group = new Group(this, name, GroupState.Read(value));
        group.ReadMembers(store);
        _kept[name] = group;
        return group;
    }

    /// <summary>A new group, without members.</summary>
    public Group Create(StreamState state, string name)
    {
        state.IsHeadChanged = true;
        var group = new Group(this, name, new GroupState { Number = ++state.Head.LastGroup, Since = state.Clock });
        _kept[name] = group;
        Settle(state, group);
        return group;
    }

    /// <summary>A group has nobody any more, or not yet: it goes if nothing happens.</summary>
    public static void Settle(StreamState state, Group group)
    {
        group.State = group.State with { SweepAt = state.Clock + ShortLife };
        group.LookBy(state, group.State.SweepAt);
    }

    /// <summary>Removes a group with all that belongs to it.</summary>
    public void Remove(IStoreWriter store, Group group)
    {
        _kept.Remove(group.Name);
        _changed.Remove(group);
        group.IsChanged = true; // So that it is never written again.
        Bytes -= group.Bytes;
        store.Delete(StreamRows.Group(group.Name));
        (byte[] lower, byte[] upper) = StreamRows.MembersOf(group.State.Number);
        store.DeleteRange(lower, upper);
        (lower, upper) = StreamRows.OffsetsOf(group.State.Number);
        store.DeleteRange(lower, upper);
    }

    /// <summary>A group's row has changed.</summary>
    public void Change(Group group)
    {
        if (group.IsChanged) { return; }
        group.IsChanged = true;
        _changed.Add(group);
    }

    /// <summary>Writes what has changed.</summary>
    public void Write(IStoreWriter store)
    {
        foreach (Group group in _changed) { group.Write(store); }
        _changed.Clear();
        if (_kept.Count > MostKept || Bytes > MostKeptBytes) { Forget(); }
    }
}
