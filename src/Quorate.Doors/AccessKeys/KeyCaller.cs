using Quorate.StateMachines.Common;

namespace Quorate.Doors.AccessKeys;

/// <summary>The sender of a request in a protocol with access keys.</summary>
/// <param name="User">The user's name, qualified for a user of the cluster. It is empty without a user.</param>
/// <param name="Access">The rights from the user's roles. They are null without a user.</param>
internal sealed record KeyCaller(string User, KvUserAccess? Access)
{
    /// <summary>Any client of a keyspace whose authentication is disabled.</summary>
    public static KeyCaller Open { get; } = new("", null) { IsOpen = true };

    /// <summary>A client without a signature, in a keyspace that requires authentication.</summary>
    public static KeyCaller Anonymous { get; } = new("", null);

    /// <summary>True if authentication is disabled.</summary>
    public bool IsOpen { get; private init; }

    /// <summary>True if the keyspace requires authentication and the request has no user.</summary>
    public bool IsAnonymous => !IsOpen && User.Length == 0;

    /// <summary>The user's name for people.</summary>
    public string Name => ClusterUser.Shown(User);
}
