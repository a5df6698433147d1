using Quorate.Core;
using Quorate.StateMachines.Common;

namespace Quorate.Amqp.Machine;

/// <summary>
/// The rights on queues whose names the server chose. Such a queue belongs to the user that declared it, and is bound
/// only to exchanges that this user may read. Other users can send replies to it, and need a grant for anything else.
/// </summary>
internal static class ServerNamedQueues
{
    /// <summary>Below this feature level, a client that knows the name of such a queue has all rights on it.</summary>
    public const int Level = FeatureLevel.RequiredEncryption;

    /// <summary>True if the queue is server-named, and the user may use it without a grant.</summary>
    public static bool BelongsTo(QueueState state, QueueDefinition queue, in QueueRights rights) =>
        Guards.IsReserved(queue.Name)
        && (!state.ChecksServerNames || (rights.User is { } user && DeclarerOf(state, queue) == user));

    /// <summary>True if the name is a server's, and the sender may publish to it without a grant for it.</summary>
    public static bool MayReply(QueueState state, string host, string name) =>
        Guards.IsReserved(name) && (!state.ChecksServerNames || state.MayChangeSome(Privileges.Write, host));

    /// <summary>True if the name is a server's, and the sender needs no grant for it.</summary>
    /// <remarks>A client may learn that its queue has ended, and may delete it again.</remarks>
    public static bool Allows(QueueState state, string name, Need need) => Guards.IsReserved(name)
        && (!state.Host.Queues.TryGetValue(name, out LiveQueue? queue)
            || BelongsTo(state, queue.Definition, state.Rights)
            || (need is Need.Any or Need.Write && MayReply(state, state.Host.Name, name)));

    /// <summary>True for a new queue that must record its declarer, because it can outlive the connection.</summary>
    public static bool NeedsDeclarer(QueueState state, QueueDefinition queue) =>
        state.ChecksServerNames && Guards.IsReserved(queue.Name) && queue.Owner == 0;

    /// <summary>Checks that the sender may create a queue that <see cref="NeedsDeclarer"/>.</summary>
    public static OpResult? CheckLasting(QueueState state, string name) =>
        state.MayChangeSome(Privileges.Write | Privileges.Manage, state.Host.Name) ? null : Refusals.Denied(
            state, "configure", Refusals.Queue(state, name),
            "; declare the queue as exclusive, or get a write or manage grant in the vhost");

    /// <summary>Checks that the queue may get a binding, which another user with a grant can ask for.</summary>
    public static OpResult? CheckSource(QueueState state, QueueDefinition queue, string source) =>
        MayReceive(state, queue, source) ? null : new OpResult(
            ReplyCode.AccessRefused,
            $"the user that declared {Refusals.Queue(state, queue.Name)} has no read access to exchange '{source}'");

    /// <summary>Removes the bindings that declarers may no longer read, and cancels their queues' consumers.</summary>
    public static void RemoveForbiddenBindings(QueueState state)
    {
        List<LiveQueue> queues =
            [.. state.Topology.Queues.Where(static one => Guards.IsReserved(one.Definition.Name))];
        foreach (LiveQueue queue in queues.OrderBy(static one => one.Id))
        {
            List<Binding> forbidden =
                [.. queue.Incoming.Where(one => !MayReceive(state, queue.Definition, one.Definition.Source))];
            if (forbidden.Count == 0) { continue; }
            state.Topology.RemoveBindings(forbidden);
            while (queue.Consumers is [.., Consumer last]) { state.Sessions.Dismiss(last); }
        }
    }

    private static bool MayReceive(QueueState state, QueueDefinition queue, string source) =>
        !state.ChecksServerNames || !Guards.IsReserved(queue.Name) || DeclarerOf(state, queue) is not { } user
        || state.RightsOfUser(user).MayRead(queue.VirtualHost, source);

    // Null if the queue was declared without authentication or below the level. Only grants apply to it then.
    private static string? DeclarerOf(QueueState state, QueueDefinition queue) =>
        state.Sessions.Connection(queue.Owner) is { } owner ? state.RightsOf(owner.Caller).User : queue.Declarer;
}
