using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>Hears what a machine applies on this node: for keyspace events, blocked clients, published messages. No state depends on it.</summary>
/// <remarks>
/// The thread that applies the shard calls it before the change is visible. It must be quick and must not throw. Each
/// machine has its own listener, and the listeners of different shards are called at the same time.
/// </remarks>
public interface IChangeListener
{
    /// <summary>The database that <see cref="Flushed"/> gets for FLUSHALL.</summary>
    const int AllDatabases = -1;

    /// <summary>False if nobody wants to know; then nothing is told but of keys that have ended or had to make room, which are counted.</summary>
    bool IsListening { get; }

    /// <summary>True if the creation of a key must be reported as an <see cref="EventKind.New"/> event.</summary>
    bool WantsNewKeys => false;

    /// <summary>What follows is the work of a client that wants to know his own (<see cref="CommandBatch.Origin"/>); 0: of anybody.</summary>
    void Begins(ulong origin)
    {
    }

    /// <summary>Something has happened to a key.</summary>
    /// <param name="database">From 0 to 15.</param>
    /// <param name="key">The key; valid during the call.</param>
    /// <param name="kind">The class of the event.</param>
    /// <param name="name">Redis' name for it, such as <c>lpush</c>.</param>
    void Changed(int database, ReadOnlySpan<byte> key, EventKind kind, ReadOnlySpan<byte> name);

    /// <summary>An entry may have deleted the key with a hash. Only a sharded keyspace reports this.</summary>
    void Deleted(ulong hash, LogIndex entry)
    {
    }

    /// <summary>Any key may have been deleted up to an entry.</summary>
    void DeletedAny(LogIndex entry)
    {
    }

    /// <summary>A database has lost all its keys.</summary>
    void Flushed(int database);

    /// <summary>A message was published.</summary>
    /// <param name="channel">The channel.</param>
    /// <param name="message">The message.</param>
    /// <param name="isSharded">True for SPUBLISH.</param>
    void Published(ReadOnlySpan<byte> channel, ReadOnlySpan<byte> message, bool isSharded);

    /// <summary>All entries before this one are applied, and later messages belong to it or its successors.</summary>
    /// <param name="entry">The entry.</param>
    /// <param name="store">The shard's state. It is valid only during the call.</param>
    void Reaches(LogIndex entry, IStoreReader store)
    {
    }

    /// <summary>Messages may have been skipped or may be repeated, because the state was replaced.</summary>
    void Missed()
    {
    }

    /// <summary>The cluster's users have changed. No later change or message has been reported yet.</summary>
    /// <param name="version">The new <see cref="AccessUser.Version"/>.</param>
    /// <param name="find">Reads a user. It is valid only during the call.</param>
    void UsersChanged(ulong version, Func<string, AccessUser?> find)
    {
    }

    /// <summary>The shard's outbox was opened or has changed.</summary>
    void OutboxChanged(OutboxHead head)
    {
    }

    /// <summary>The state of these <see cref="Dataset.UsedSlots"/> follows the outbox's messages up to one.</summary>
    void SlotsFollow(ulong slots, ulong message)
    {
    }

    /// <summary>Says whether the next changes come from a draft, which has published their keyspace events.</summary>
    void SkipEvents(bool skips)
    {
    }

    /// <summary>True while a client runs MONITOR, which shows the commands of scripts too.</summary>
    bool IsMonitoring => false;

    /// <summary>A script is about to run a command, under MONITOR or for a client with an origin.</summary>
    void Runs(int database, CommandSpec spec, Arguments words)
    {
    }

    /// <summary>The keyspace is a cache, and nearly full: some keys have to go soon.</summary>
    void Fills()
    {
    }

    /// <summary>Anything may have changed: databases have changed places, or all of the state was replaced.</summary>
    void Renewed();

    /// <summary>A setting, a user, a script or a function was changed.</summary>
    void Configured();

    /// <summary>Commands that this node had sent were refused, since their user lacks a right. Told also if nobody listens.</summary>
    /// <param name="user">His name.</param>
    /// <param name="denials">What he was refused.</param>
    void Denied(string user, IReadOnlyList<AccessDenial> denials)
    {
    }
}

/// <summary>Classes of events, as the setting notify-keyspace-events names them.</summary>
[Flags]
public enum EventKind
{
    /// <summary>None.</summary>
    None = 0,

    /// <summary>g: what all types have in common, such as <c>del</c>.</summary>
    Generic = 1,

    /// <summary>$.</summary>
    String = 2,

    /// <summary>l.</summary>
    List = 4,

    /// <summary>s.</summary>
    Set = 8,

    /// <summary>h.</summary>
    Hash = 16,

    /// <summary>z.</summary>
    SortedSet = 32,

    /// <summary>t.</summary>
    Stream = 64,

    /// <summary>x: a key has come to its end.</summary>
    Expired = 128,

    /// <summary>e: a key had to make room.</summary>
    Evicted = 256,

    /// <summary>n: a key is new.</summary>
    New = 512,

    /// <summary>m: a key was looked for and is not there.</summary>
    Miss = 1024,

    /// <summary>d: JSON documents and Bloom filters, which are modules in Redis.</summary>
    Module = 2048,
}
