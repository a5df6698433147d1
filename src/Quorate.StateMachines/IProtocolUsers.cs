using Quorate.Core;

namespace Quorate.StateMachines;

/// <summary>
/// Users that a kind of keyspace manages through its own protocol, beside the users that every kind has. Routes
/// outside that protocol, such as snapshots, ask them through this interface.
/// </summary>
public interface IProtocolUsers
{
    /// <summary>True if the protocol denies anything to a client that has not logged in.</summary>
    bool RequireLogin(IReadView view);

    /// <summary>True if the protocol admits some user, with whatever permissions, without a password.</summary>
    bool HasUserWithoutPassword(IReadView view);

    /// <summary>True if the password is that of a user who may run every command on every key.</summary>
    bool IsAdministrator(IReadView view, ReadOnlySpan<byte> name, ReadOnlySpan<byte> password);

    /// <summary>The names of the users who can log in with a password.</summary>
    IEnumerable<string> Names(IReadView view);
}
