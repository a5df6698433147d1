using System.Text;
using Quorate.Core;
using Quorate.Kafka.Machine.Access;
using Quorate.Kafka.Machine.Commits;
using Quorate.Kafka.Machine.Topics;

namespace Quorate.Kafka.Machine.Groups;

/// <summary>
/// The offsets of groups. Transactions use it in two steps: <see cref="Judge"/>, <see cref="Check"/> and <see cref="Expect"/> when an offset is told, and <see cref="Expect"/> and
/// <see cref="Commit"/> when the transaction ends.
/// </summary>
internal static class OffsetBook
{
    /// <summary>Longest text with an offset, in bytes: Kafka's offset.metadata.max.bytes.</summary>
    public const int MostMetadataBytes = 4096;

    private const long Day = 24 * 60 * 60 * 1000;
    private const long Life = 7 * Day; // Kafka's offsets.retention.minutes.

    /// <summary>Whether somebody may tell offsets of a group now. src: ClassicGroup.validateOffsetCommit.</summary>
    /// <param name="state">The state.</param>
    /// <param name="name">The group's name.</param>
    /// <param name="who">Whom it says to be.</param>
    /// <param name="isTransactional">The offsets are those of a transaction: older clients do not say who they are, and the transaction's own epoch protects the group.</param>
    public static StreamError Judge(StreamState state, string name, in MemberClaim who, bool isTransactional)
    {
        if (name.Length > GroupBook.MostNameCharacters) { return StreamError.InvalidGroupId; }
        Group? group = state.Groups.Find(state.Store, name);
        if (group is null) { return who.Generation < 0 ? StreamError.None : StreamError.IllegalGeneration; }
        if (who.Generation < 0 && !group.Members.Any()) { return StreamError.None; }
        if (who.IsNone) { return isTransactional ? StreamError.None : StreamError.UnknownMemberId; }
        if (group.Identify(who.Id, who.Instance, out GroupMember? member) == StreamError.None
            && !member!.Subscription.IsClassic)
        {
            if (member.Progress.Accepts(who.Generation)) { return StreamError.None; }
            return isTransactional ? StreamError.IllegalGeneration : StreamError.StaleMemberEpoch;
        }

        StreamError error = MemberClaim.Judge(group, who, out _);
        return error == StreamError.None && !isTransactional && group.State.Phase == GroupPhase.Syncing ? StreamError.RebalanceInProgress : error;
    }

    /// <summary>What is wrong with an offset.</summary>
    public static StreamError Check(StreamState state, string group, in ToldOffset told) =>
        state.Access.Judge(AclOperation.Read, AclResource.Topic, told.Topic) is not StreamError.None and var refusal ? refusal
        : TopicOf(state, told.Topic, told.Partition) is null ? StreamError.UnknownTopicOrPartition
        : Encoding.UTF8.GetByteCount(told.Metadata) > MostMetadataBytes ? StreamError.OffsetMetadataTooLarge
        : OffsetLocks.Block(state.Store, group, told.Topic, told.Partition) ? OffsetLocks.Error
        : StreamError.None;

    /// <summary>How far a group is in a partition; -1 if it has not said so.</summary>
    public static long OffsetOf(StreamState state, string name, string topic, int partition) =>
        Find(state, name, topic, partition)?.Offset ?? -1;

    /// <summary>Returns a group's offset in a partition; null if it has none.</summary>
    public static GroupOffset? Find(StreamState state, string name, string topic, int partition) =>
        TopicOf(state, topic, partition) is { } id && state.Groups.Find(state.Store, name) is { } group
            ? Find(state.Store, group, topic, partition, id)
            : null;

    /// <summary>Keeps an offset. The group is made if there is none. Nothing happens if the topic is gone.</summary>
    /// <param name="state">The state.</param>
    /// <param name="name">The group's name.</param>
    /// <param name="told">One that <see cref="Check"/> has found good.</param>
    /// <param name="keptFor">As <see cref="GroupOffset.KeptFor"/>.</param>
    /// <param name="generation">The sender's generation; negative if it is no member of the group.</param>
    /// <param name="writer">The kind of sender.</param>
    /// <param name="member">The member id of a consumer.</param>
    /// <returns>True if open transactions have staged an offset for the same partition.</returns>
    public static bool Commit(
        StreamState state, string name, in ToldOffset told, long keptFor = 0, int generation = 0,
        OffsetWriter writer = OffsetWriter.Other, string member = "")
    {
        if (TopicOf(state, told.Topic, told.Partition) is not { } topic) { return false; }
        Group group = state.Groups.Find(state.Store, name) ?? state.Groups.Create(state, name);
        GroupOffset? known = Find(state.Store, group, told.Topic, told.Partition, topic);

        // An operator who resets the offset of a transactional consumer does not mean it to expire.
        // An offset of unknown use may belong to such a consumer.
        bool keepsUse = known is { Use: OffsetUse.Transactional }
            || (generation < 0 && known is { Use: OffsetUse.Unknown, Offset: >= 0, KeptFor: 0 });
        OffsetUse use = keepsUse && keptFor == 0 ? known!.Use
            : state.Level >= FeatureLevel.RetainedOffsets ? OffsetUse.Plain : OffsetUse.Unknown;
        GroupOffset offset = new(topic, told.Offset, told.Epoch, told.Metadata, state.Clock, keptFor, Pending: 0);
        if (known is { Writer: OffsetWriter.Transaction }
            || (writer == OffsetWriter.Consumer && known?.Offset == told.Offset))
        {
            offset = offset with { Writer = known!.Writer, Member = known.Member };
        }
        else if (state.Level >= FeatureLevel.OffsetWriters)
        {
            offset = offset with { Writer = writer, Member = group.Find(member)?.Number ?? -1L };
        }

        if (writer == OffsetWriter.Transaction && known is not null)
        {
            long inherited = known.Writer == OffsetWriter.Consumer ? Math.Max(0, known.Offset) : known.Inherited;
            long since = known.Writer == OffsetWriter.Consumer ? state.Clock : known.InheritedAt;
            offset = offset with { Inherited = inherited, InheritedAt = since, IsDisputed = known.IsDisputed };
        }

        Put(state, group, told.Topic, told.Partition, offset with { Pending = known?.Pending ?? 0, Use = use });
        return known?.Pending > 0;
    }

    /// <summary>Replaces an offset that exists.</summary>
    public static void Replace(StreamState state, string name, string topic, int partition, GroupOffset offset) =>
        Put(state, state.Groups.Find(state.Store, name)!, topic, partition, offset);

    /// <summary>Clears the attempts in the partitions of a member that leaves, since it has not crashed.</summary>
    public static void ClearAttempts(StreamState state, Group group, GroupMember member)
    {
        if (state.Level < FeatureLevel.RecordAttempts) { return; }
        foreach (GroupPartition held in member.Progress.Held)
        {
            if (Find(state, group.Name, held.Topic, held.Index) is { Attempts: > 0 } known)
            {
                Put(state, group, held.Topic, held.Index, known with { Attempts = 0 });
            }
        }
    }

    /// <summary>Keeps an offset from expiring, because a transaction relies on it to apply each record once.</summary>
    public static void Retain(StreamState state, string name, string topic, int partition)
    {
        if (state.Level >= FeatureLevel.RetainedOffsets
            && TopicOf(state, topic, partition) is { } id && state.Groups.Find(state.Store, name) is { } group
            && Find(state.Store, group, topic, partition, id) is { Offset: >= 0, KeptFor: 0 } known
            && known.Use != OffsetUse.Transactional)
        {
            Put(state, group, topic, partition, known with { Use = OffsetUse.Transactional });
        }
    }

    /// <summary>One more open transaction is about to change an offset, or one fewer: consumers can ask to wait for that.</summary>
    /// <param name="state">The state.</param>
    /// <param name="name">The group's name. It is made if there is none.</param>
    /// <param name="topic">The topic's name.</param>
    /// <param name="partition">The partition's place in it.</param>
    /// <param name="more">1 when a transaction tells its first offset there, -1 when that transaction ends.</param>
    public static void Expect(StreamState state, string name, string topic, int partition, int more)
    {
        if (TopicOf(state, topic, partition) is not { } id) { return; }
        Group group = state.Groups.Find(state.Store, name) ?? state.Groups.Create(state, name);
        GroupOffset offset = Find(state.Store, group, topic, partition, id) ?? new GroupOffset(id, -1, -1, "", state.Clock, 0, 0);
        Put(state, group, topic, partition, offset with { Pending = Math.Max(0, offset.Pending + more) }); // A group that was deleted meanwhile expects nothing.
    }

    /// <summary>Forgets an offset.</summary>
    public static StreamError Delete(StreamState state, Group group, string topic, int partition)
    {
        if (TopicOf(state, topic, partition) is not { } id) { return StreamError.UnknownTopicOrPartition; }
        if (OffsetLocks.Block(state.Store, group.Name, topic, partition)) { return OffsetLocks.Error; }
        if (state.Level >= FeatureLevel.KafkaValidation
            && Find(state.Store, group, topic, partition, id) is { Pending: > 0 } known)
        {
            // Consumers must still wait for the open transactions that are about to commit an offset here.
            Put(state, group, topic, partition, new GroupOffset(id, -1, -1, "", state.Clock, 0, known.Pending));
            return StreamError.None;
        }

        state.Store.Delete(StreamRows.Offset(group.State.Number, topic, partition));
        return StreamError.None;
    }

    /// <summary>Whether an open transaction is about to commit an offset of the group.</summary>
    public static bool HasPending(StreamState state, Group group) =>
        GroupQueries.Offsets(state.Store, group.State.Number).Exists(static each => each.Offset.Pending > 0);

    /// <summary>Removes what has expired, and what belongs to topics that are gone; at last the group itself.</summary>
    /// <returns>False if the group is gone.</returns>
    public static bool Sweep(StreamState state, Group group)
    {
        SortedSet<string>? subscribed = group.State.Phase == GroupPhase.Stable ? Subscription.TopicsOf(group) : null;
        long next = state.Clock + Day;
        bool isAnyLeft = false;
        var gone = new List<byte[]>();
        (byte[] lower, byte[] upper) = StreamRows.OffsetsOf(group.State.Number);
        using (ICursor rows = state.Store.OpenCursor(lower, upper))
        {
            for (bool isValid = rows.SeekFirst(); isValid; isValid = rows.Next())
            {
                (string topic, int partition) = StreamRows.OffsetIn(rows.Key);
                var offset = GroupOffset.Read(rows.Value);
                long ends = IsRetained(state, topic, partition, offset)
                    ? long.MaxValue
                    : EndOf(group, subscribed, topic, offset);
                if (OffsetLocks.Block(state.Store, group.Name, topic, partition)) { isAnyLeft = true; }
                else if (TopicOf(state, topic, partition) != offset.Topic || ends <= state.Clock) { gone.Add(rows.Key.ToArray()); }
                else { (isAnyLeft, next) = (true, Math.Min(next, ends)); }
            }
        }

        foreach (byte[] row in gone) { state.Store.Delete(row); }
        if (!isAnyLeft && group.All.Count == 0)
        {
            state.Groups.Remove(state.Store, group);
            return false;
        }

        group.State = group.State with { SweepAt = next };
        return true;
    }

    // A transaction may have stored an offset of unknown use, so it stays while a record before it may exist.
    private static bool IsRetained(StreamState state, string name, int partition, GroupOffset offset)
    {
        if (offset.Use != OffsetUse.Unknown) { return offset.Use == OffsetUse.Transactional; }
        if (state.Level < FeatureLevel.RetainedOffsets || offset.KeptFor > 0 || offset.Offset <= 0) { return false; }
        return state.Topics.Find(state.Store, Encoding.ASCII.GetBytes(name)) is not { } topic
            || partition >= topic.Partitions.Length || !state.Holds(topic.Partitions[partition])
            || state.Partitions.Of(state.Store, topic.Partitions[partition]).Extent.Start < offset.Offset;
    }

    // Of a group that somebody reads with nothing ends, but for topics that its members read no more. src: ClassicGroup.offsetExpirationCondition.
    private static long EndOf(Group group, SortedSet<string>? subscribed, string topic, GroupOffset offset)
    {
        if (offset.Pending > 0) { return long.MaxValue; }
        long life = offset.KeptFor > 0 ? offset.KeptFor : Life;
        if (group.State.ProtocolType.Length == 0 || (subscribed is not null && !subscribed.Contains(topic))) { return offset.ToldAt + life; }
        return group.State.Phase == GroupPhase.Empty ? Math.Max(offset.ToldAt, group.State.Since) + life : long.MaxValue;
    }

    /// <summary>Returns a group's offset in the topic with an id, whether or not that topic still exists.</summary>
    public static GroupOffset? Find(IStoreReader store, Group group, string topic, int partition, uint id) =>
        store.TryGet(StreamRows.Offset(group.State.Number, topic, partition), out ReadOnlySpan<byte> value) && GroupOffset.Read(value) is { } offset && offset.Topic == id ? offset : null;

    private static void Put(StreamState state, Group group, string topic, int partition, GroupOffset offset)
    {
        ByteWriter value = state.Groups.Buffer;
        value.Clear();
        offset.Write(value);
        state.Store.Put(StreamRows.Offset(group.State.Number, topic, partition), value.Written);
    }

    /// <summary>The id of the topic that has such a partition, or null. A change topic has the id 0.</summary>
    public static uint? TopicOf(StreamState state, string name, int partition)
    {
        if (!TopicNames.IsLegal(name) || partition < 0) { return null; }
        if (name.StartsWith(TopicNames.Changes, StringComparison.Ordinal)) { return partition == 0 ? 0 : null; }
        return state.Topics.Find(state.Store, Encoding.ASCII.GetBytes(name)) is { } topic && partition < topic.Partitions.Length ? topic.Id : null;
    }
}
