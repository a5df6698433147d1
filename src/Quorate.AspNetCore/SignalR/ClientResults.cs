using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using Microsoft.AspNetCore.SignalR;
using Microsoft.AspNetCore.SignalR.Protocol;

namespace Quorate.AspNetCore;

/// <summary>Invocations whose clients have not returned yet.</summary>
internal sealed class ClientResults
{
    /// <summary>The error of an invocation whose client has gone.</summary>
    public const string Disconnection = "Connection disconnected.";

    private readonly ConcurrentDictionary<string, Pending> _pending = new(StringComparer.Ordinal);

    /// <summary>Expects a result.</summary>
    /// <param name="id">Of the invocation.</param>
    /// <param name="connectionId">Whose client it is; nobody else's result counts.</param>
    /// <param name="type">As which the result is read.</param>
    /// <param name="complete">Called once, with the result or an error.</param>
    public void Expect(string id, string connectionId, Type type, Action<CompletionMessage> complete) =>
        _pending[id] = new Pending(connectionId, type, complete);

    public void Forget(string id) => _pending.TryRemove(id, out _);

    public bool TryGetType(string id, [NotNullWhen(true)] out Type? type)
    {
        type = _pending.GetValueOrDefault(id)?.Type;
        return type is not null;
    }

    /// <param name="connectionId">Whose client has returned it; null: another instance says so.</param>
    /// <param name="result">What it has returned.</param>
    public void Complete(string? connectionId, CompletionMessage result)
    {
        if (result.InvocationId is not { } id || !_pending.TryGetValue(id, out Pending? pending)) { return; } // Given up, or answered already.
        if (connectionId is not null && pending.ConnectionId != connectionId)
        {
            throw new InvalidOperationException(
                $"connection '{connectionId}' returned a result that was requested from another connection");
        }

        if (_pending.TryRemove(id, out _)) { pending.Complete(result); }
    }

    /// <summary>Ends what a connection has not returned.</summary>
    public void Disconnected(string connectionId)
    {
        foreach ((string id, Pending pending) in _pending.Where(item => item.Value.ConnectionId == connectionId))
        {
            if (_pending.TryRemove(id, out _)) { pending.Complete(CompletionMessage.WithError(id, Disconnection)); }
        }
    }

    private sealed record Pending(string ConnectionId, Type Type, Action<CompletionMessage> Complete);
}

/// <summary>Reads one result as a type.</summary>
internal sealed class ResultBinder(Type type) : IInvocationBinder
{
    public Type GetReturnType(string invocationId) => type;

    public IReadOnlyList<Type> GetParameterTypes(string methodName) => throw new NotSupportedException();

    public Type GetStreamItemType(string streamId) => throw new NotSupportedException();
}
