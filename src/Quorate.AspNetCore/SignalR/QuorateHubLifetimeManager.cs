using System.Buffers;
using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using Microsoft.AspNetCore.SignalR;
using Microsoft.AspNetCore.SignalR.Protocol;
using Microsoft.Extensions.Logging;

namespace Quorate.AspNetCore;

/// <summary>The client to use; the one given to <c>AddSignalR().AddQuorate</c>.</summary>
internal sealed record HubSpace(AppSpace Space);

/// <summary>
/// Sends a hub's messages to the clients of all instances. What goes to one connection of this instance is written at once; all else goes through the
/// backplane, and comes back to this instance too, so that all clients see one order.
/// </summary>
internal sealed class QuorateHubLifetimeManager<THub> : HubLifetimeManager<THub>, IDisposable
    where THub : Hub
{
    // A client may connect while the cluster is out of reach.
    private static readonly TimeSpan PatienceToConnect = TimeSpan.FromSeconds(5);

    // Whoever has a connection answers at once; if nobody does, it is gone.
    private static readonly TimeSpan PatienceForAnswers = TimeSpan.FromSeconds(10);

    private readonly IHubProtocolResolver _protocols;
    private readonly ILogger _logger;
    private readonly TimeProvider _time;
    private readonly Backplane _backplane;
    private readonly Roster _roster;
    private readonly ClientResults _results = new();
    private readonly ConcurrentDictionary<string, TaskCompletionSource> _unanswered = new(StringComparer.Ordinal);
    private long _lastId;

    public QuorateHubLifetimeManager(HubSpace hubs, IHubProtocolResolver protocols, ILogger<QuorateHubLifetimeManager<THub>> logger)
    {
        (_protocols, _logger, _time, _roster) = (protocols, logger, hubs.Space.Time, new Roster(logger));
        _backplane = new Backplane(hubs.Space, typeof(THub).FullName ?? typeof(THub).Name, Receive, logger);
    }

    public override async Task OnConnectedAsync(HubConnectionContext connection)
    {
        _roster.Add(connection);
        await Task.WhenAny(_backplane.Connected, Task.Delay(PatienceToConnect, _time, connection.ConnectionAborted)).ConfigureAwait(false);
    }

    public override Task OnDisconnectedAsync(HubConnectionContext connection)
    {
        _roster.Remove(connection);
        _results.Disconnected(connection.ConnectionId);
        return Task.CompletedTask;
    }

    public override Task SendAllAsync(string methodName, object?[] args, CancellationToken cancellationToken = default) =>
        SendAsync(HubAction.SendAll, methodName, args, cancellationToken);

    public override Task SendAllExceptAsync(
        string methodName, object?[] args, IReadOnlyList<string> excludedConnectionIds, CancellationToken cancellationToken = default) =>
        SendAsync(HubAction.SendAll, methodName, args, cancellationToken, except: excludedConnectionIds);

    public override Task SendConnectionAsync(string connectionId, string methodName, object?[] args, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(connectionId);
        return _roster.Find(connectionId) is { } ours
            ? ours.WriteAsync(new InvocationMessage(methodName, args), cancellationToken).AsTask()
            : SendAsync(HubAction.SendConnections, methodName, args, cancellationToken, targets: [connectionId]);
    }

    public override Task SendConnectionsAsync(
        IReadOnlyList<string> connectionIds, string methodName, object?[] args, CancellationToken cancellationToken = default) =>
        SendAsync(HubAction.SendConnections, methodName, args, cancellationToken, targets: connectionIds);

    public override Task SendGroupAsync(string groupName, string methodName, object?[] args, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(groupName);
        return SendAsync(HubAction.SendGroups, methodName, args, cancellationToken, groups: [groupName]);
    }

    public override Task SendGroupsAsync(IReadOnlyList<string> groupNames, string methodName, object?[] args, CancellationToken cancellationToken = default) =>
        SendAsync(HubAction.SendGroups, methodName, args, cancellationToken, groups: groupNames);

    public override Task SendGroupExceptAsync(
        string groupName, string methodName, object?[] args, IReadOnlyList<string> excludedConnectionIds, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(groupName);
        return SendAsync(HubAction.SendGroups, methodName, args, cancellationToken, groups: [groupName], except: excludedConnectionIds);
    }

    public override Task SendUserAsync(string userId, string methodName, object?[] args, CancellationToken cancellationToken = default) =>
        SendAsync(HubAction.SendUsers, methodName, args, cancellationToken, targets: [userId]);

    public override Task SendUsersAsync(IReadOnlyList<string> userIds, string methodName, object?[] args, CancellationToken cancellationToken = default) =>
        SendAsync(HubAction.SendUsers, methodName, args, cancellationToken, targets: userIds);

    public override async Task AddToGroupAsync(string connectionId, string groupName, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(connectionId);
        ArgumentNullException.ThrowIfNull(groupName);
        if (_roster.Join(connectionId, groupName)) { return; }
        if (!await AskAsync(new(HubAction.Join, [connectionId], [groupName], Id: NextId()), cancellationToken).ConfigureAwait(false))
        {
            throw new IOException($"Connection '{connectionId}' does not exist.");
        }
    }

    public override async Task RemoveFromGroupAsync(string connectionId, string groupName, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(connectionId);
        ArgumentNullException.ThrowIfNull(groupName);
        if (_roster.Leave(connectionId, groupName)) { return; }
        await AskAsync(new(HubAction.Leave, [connectionId], [groupName], Id: NextId()), cancellationToken).ConfigureAwait(false);
    }

    public override async Task<T> InvokeConnectionAsync<T>(string connectionId, string methodName, object?[] args, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(connectionId);
        string id = NextId();
        var invocation = new InvocationMessage(id, methodName, args);
        var completion = new TaskCompletionSource<CompletionMessage>(TaskCreationOptions.RunContinuationsAsynchronously);
        _results.Expect(id, connectionId, typeof(T), completion.SetResult);
        try
        {
            if (_roster.Find(connectionId) is { } ours) { await ours.WriteAsync(invocation, cancellationToken).ConfigureAwait(false); }
            else if (!await AskAsync(
                new(HubAction.Invoke, [connectionId], Id: id, Payloads: HubEnvelope.PayloadsOf(invocation, _protocols)), cancellationToken).ConfigureAwait(false))
            {
                throw new IOException($"Connection '{connectionId}' does not exist.");
            }

            CompletionMessage result = await completion.Task.WaitAsync(cancellationToken).ConfigureAwait(false);
            if (result.HasResult) { return (T)result.Result!; }
            throw result.Error == ClientResults.Disconnection ? (Exception)new IOException(result.Error) : new HubException(result.Error);
        }
        finally
        {
            _results.Forget(id);
        }
    }

    public override Task SetConnectionResultAsync(string connectionId, CompletionMessage result)
    {
        ArgumentNullException.ThrowIfNull(result);
        _results.Complete(connectionId, result);
        return Task.CompletedTask;
    }

    public override bool TryGetReturnType(string invocationId, [NotNullWhen(true)] out Type? type) => _results.TryGetType(invocationId, out type);

    public void Dispose() => _backplane.Dispose();

    private string NextId() => $"{_backplane.Instance}-{Interlocked.Increment(ref _lastId)}";

    private Task SendAsync(
        HubAction action, string methodName, object?[] args, CancellationToken cancellationToken,
        IReadOnlyList<string>? targets = null, IReadOnlyList<string>? groups = null, IReadOnlyList<string>? except = null) =>
        _backplane.SendAsync(
            new(action, targets, groups, except, Payloads: HubEnvelope.PayloadsOf(new InvocationMessage(methodName, args), _protocols)), cancellationToken);

    // Asks the instance that has the connection. False: none has said that it has it.
    private async Task<bool> AskAsync(HubEnvelope message, CancellationToken cancellationToken)
    {
        var answered = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _unanswered[message.Id!] = answered;
        try
        {
            await _backplane.SendAsync(message, cancellationToken).ConfigureAwait(false);
            await answered.Task.WaitAsync(PatienceForAnswers, _time, cancellationToken).ConfigureAwait(false);
            return true;
        }
        catch (TimeoutException)
        {
            return false;
        }
        finally
        {
            _unanswered.TryRemove(message.Id!, out _);
        }
    }

    private void Receive(HubEnvelope message)
    {
        switch (message)
        {
            case { Action: HubAction.Join, Id: { } id, Targets: [var connection], Groups: [var group] }:
                if (_roster.Join(connection, group)) { Reply(new(HubAction.Done, Id: id)); }
                break;
            case { Action: HubAction.Leave, Id: { } id, Targets: [var connection], Groups: [var group] }:
                if (_roster.Leave(connection, group)) { Reply(new(HubAction.Done, Id: id)); }
                break;
            case { Action: HubAction.Invoke, Id: { } id, Targets: [var connection] }:
                if (_roster.Find(connection) is not { } ours) { break; }

                // Read as it comes; whoever has asked knows its type.
                _results.Expect(id, connection, typeof(RawResult), result => Return(result, ours.Protocol));
                Reply(new(HubAction.Done, Id: id));
                Write(message);
                if (_roster.Find(connection) is null) { _results.Disconnected(connection); } // It went between the two: nobody else says so.
                break;
            case { Action: HubAction.Done, Id: { } id }:
                if (_unanswered.TryGetValue(id, out TaskCompletionSource? answered)) { answered.TrySetResult(); }
                break;
            case { Action: HubAction.Result, Id: { } id, Payloads: { } payloads }:
                Take(id, payloads);
                break;
            case { Action: HubAction.SendAll or HubAction.SendConnections or HubAction.SendGroups or HubAction.SendUsers }:
                Write(message);
                break;
            default:
                _logger.LogWarning("A message from another instance has an unknown action: {Action}", message.Action);
                break;
        }
    }

    private void Write(HubEnvelope message)
    {
        SerializedHubMessage serialized = message.ToMessage();
        foreach (RosterEntry target in _roster.TargetsOf(message)) { target.Write(serialized); }
    }

    private void Return(CompletionMessage result, IHubProtocol protocol) =>
        Reply(new(HubAction.Result, Id: result.InvocationId, Payloads: new Dictionary<string, byte[]> { [protocol.Name] = protocol.GetMessageBytes(result).ToArray() }));

    private void Take(string id, IReadOnlyDictionary<string, byte[]> payloads)
    {
        if (!_results.TryGetType(id, out Type? type) || type == typeof(RawResult)) { return; } // Another instance has asked.
        HubMessage? read = null;
        foreach (IHubProtocol protocol in _protocols.AllProtocols.Where(protocol => payloads.ContainsKey(protocol.Name)))
        {
            var bytes = new ReadOnlySequence<byte>(payloads[protocol.Name]);
            protocol.TryParseMessage(ref bytes, new ResultBinder(type), out read);
        }

        _results.Complete(null, read as CompletionMessage ?? CompletionMessage.WithError(id, "The client's result cannot be read."));
    }

    // Nobody waits for it here; whoever waits elsewhere gives up after a while.
    private void Reply(HubEnvelope message) => _backplane.SendAsync(message, CancellationToken.None).ContinueWith(
        sent => _logger.LogWarning("An answer to another instance is lost: {Reason}", sent.Exception?.GetBaseException().Message),
        CancellationToken.None, TaskContinuationOptions.NotOnRanToCompletion, TaskScheduler.Default);
}
