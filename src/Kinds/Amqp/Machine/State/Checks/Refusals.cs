namespace Quorate.Amqp.Machine;

/// <summary>The failures that several operations share, in RabbitMQ's words.</summary>
internal static class Refusals
{
    public static OpResult Malformed => new(ReplyCode.SyntaxError, "the arguments are malformed or a name is too long");

    public static OpResult DefaultExchange =>
        new(ReplyCode.AccessRefused, "operation not permitted on the default exchange");

    public static string Queue(QueueState state, string name) => $"queue '{name}' in vhost '{state.Host.Name}'";

    public static string Exchange(QueueState state, string name) => $"exchange '{name}' in vhost '{state.Host.Name}'";

    public static OpResult NoQueue(QueueState state, string name) =>
        new(ReplyCode.NotFound, $"no {Queue(state, name)}");

    public static OpResult NoExchange(QueueState state, string name) =>
        new(ReplyCode.NotFound, $"no {Exchange(state, name)}");

    public static OpResult Denied(QueueState state, string right, string what, string advice = "") => new(
        ReplyCode.AccessRefused,
        $"{right} access to {what} refused for user '{state.Caller.User.TrimStart('\0')}'{advice}");

    public static OpResult Reserved(string sort, string name) =>
        new(ReplyCode.AccessRefused, $"{sort} name '{name}' contains reserved prefix 'amq.*'");

    public static OpResult Locked(QueueState state, LiveQueue queue) => Contest(
        state, queue.Definition.Owner,
        new(
            ReplyCode.ResourceLocked,
            $"cannot obtain exclusive access to locked {Queue(state, queue.Definition.Name)}. It could be originally "
            + "declared on another connection or the exclusive property value does not match that of the original "
            + "declaration."));

    /// <summary>Lets the door wait if the holder is on another member, which may have failed.</summary>
    public static OpResult Contest(QueueState state, long holder, OpResult failure) =>
        state.Connection is { } own && state.Sessions.Connection(holder) is { } other && other.Lease != own.Lease
        && state.Sessions.Lease(other.Lease) is { } lease
            ? failure with
            {
                Outcome = Outcome.Contested,
                Numbers = [lease.Id, lease.IsSuspended ? 0 : lease.Deadline],
            }
            : failure;

    public static OpResult? Differs(string what, string name, Traits trait, Traits received, Traits current) =>
        Differs(what, name, received.HasFlag(trait) ? "true" : "false", current.HasFlag(trait) ? "true" : "false");

    public static OpResult? Differs(string what, string name, string received, string current) =>
        received == current ? null : Inequivalent(what, name, $"'{received}'", $"'{current}'");

    public static OpResult? Differs(string what, string name, FieldTable received, FieldTable current) =>
        (received[name], current[name]) switch
        {
            (null, null) => null,
            ({ } one, { } other) when one.IsEquivalent(other) => null,
            ({ } one, { } other) when one.Type == other.Type => Inequivalent(what, name, $"'{one}'", $"'{other}'"),
            var (one, other) => Inequivalent(what, name, Describe(one), Describe(other)),
        };

    private static string Describe(FieldValue? value) =>
        value is { } given ? $"the value '{given}' of type '{given.TypeName}'" : "none";

    private static OpResult Inequivalent(string what, string name, string received, string current) => new(
        ReplyCode.PreconditionFailed,
        $"inequivalent arg '{name}' for {what}: received {received} but current is {current}");
}
