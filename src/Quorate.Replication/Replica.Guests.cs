namespace Quorate.Replication;

/// <summary>
/// Commands that another member had taken from its client, and whose replica has left that one. Here they wait like our own; in the log they keep the identity that they were first
/// sent under, so each takes effect once, whether or not an earlier sending has come that far.
/// </summary>
internal sealed partial class Replica
{
    private readonly Dictionary<(ulong Session, ulong Sequence), ProposeRequest> _guests = [];

    // It may be sent to the same member twice, if the answer was lost: whoever asked before has given up.
    private void AddGuest(in CommandIdentity identity, ProposeRequest request)
    {
        Probes.Guest.Hit();
        if (_guests.TryGetValue((identity.Session, identity.Sequence), out ProposeRequest? before))
        {
            Remove(before);
            before.Complete(RequestOutcome.Unknown, default);
        }

        _guests.Add((identity.Session, identity.Sequence), request);
    }

    // The waiting request of a command as the log knows it, or null.
    private ProposeRequest? Find(ulong session, ulong sequence) =>
        (session == _node.Session ? _pending.Find(sequence) : null) ?? (_guests.Count == 0 ? null : _guests.GetValueOrDefault((session, sequence)));

    private ProposeRequest? Take(ulong session, ulong sequence)
    {
        ProposeRequest? request = Find(session, sequence);
        if (request is not null) { Remove(request); }
        return request;
    }

    private void Remove(ProposeRequest request)
    {
        _pending.Take(request.Sequence);
        _unsent.Removed(request);
        if (request.Identity is { } known) { _guests.Remove((known.Session, known.Sequence)); }
    }

    private QueuedCommand NamedCommand(ProposeRequest request) => request.Identity is { } known
        ? new(known.Session, known.Sequence, known.First, request.Command)
        : new(_node.Session, request.Sequence, request.FirstIndex, request.Command)
        {
            After = request.Order is null ? null : request.After,
        };
}
