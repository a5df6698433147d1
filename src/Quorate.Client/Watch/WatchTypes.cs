using System.Collections.Immutable;
using Proto = Quorate.FrontDoors.Etcd.Protos;

namespace Quorate.Client;

/// <summary>Options for a watch.</summary>
public sealed record WatchOptions
{
    /// <summary>The first revision to deliver events for, or 0 to watch from now on.</summary>
    public long StartRevision { get; init; }

    /// <summary>Includes the previous key and value in each event.</summary>
    public bool Previous { get; init; }

    /// <summary>Filters out put events.</summary>
    public bool WithoutPuts { get; init; }

    /// <summary>Filters out delete events.</summary>
    public bool WithoutDeletes { get; init; }

    /// <summary>
    /// Delivers an empty batch as soon as the server has created the watch. Its revision is the last one before the
    /// watch starts.
    /// </summary>
    public bool Announce { get; init; }

    /// <summary>
    /// Requests progress notifications: periodic empty batches while nothing changes (every 10 minutes in etcd). Each
    /// confirms that all events up to its revision have been delivered.
    /// </summary>
    public bool Progress { get; init; }
}

/// <summary>The type of a watch event.</summary>
public enum WatchEventKind
{
    /// <summary>The key was created or modified.</summary>
    Put = 0,

    /// <summary>The key was deleted, by a client or because its lease expired or was revoked.</summary>
    Delete = 1,
}

/// <summary>One change of one key.</summary>
/// <param name="Kind">The type of the event.</param>
/// <param name="Item">
/// The key and value after the change. For a delete, only the key and <see cref="KeyValue.ModRevision"/> are
/// meaningful.
/// </param>
/// <param name="Previous">
/// The key and value before the change, if they were requested, existed, and have not been compacted.
/// </param>
public sealed record WatchEvent(WatchEventKind Kind, KeyValue Item, KeyValue? Previous)
{
    /// <summary>True if the event created the key.</summary>
    public bool IsCreate => Kind == WatchEventKind.Put && Item.CreateRevision == Item.ModRevision;

    internal static WatchEvent Of(Proto.Event change) =>
        new((WatchEventKind)change.Type, KeyValue.Of(change.Kv), KeyValue.OfOptional(change.PrevKv));
}

/// <summary>Events in revision order. All events of one revision are in the same batch.</summary>
/// <param name="Revision">
/// All events up to and including this revision have been delivered. To resume later, watch from the next revision.
/// </param>
/// <param name="Events">The events. The list is empty in a progress notification.</param>
public sealed record WatchBatch(long Revision, ImmutableArray<WatchEvent> Events);
