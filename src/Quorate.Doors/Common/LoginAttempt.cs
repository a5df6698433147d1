namespace Quorate.Doors.Common;

/// <summary>What a client has sent to log in. It is not a record, which would print the password.</summary>
/// <param name="keyspace">The keyspace that the client logs in to.</param>
/// <param name="name">The name, whether or not a user has it.</param>
/// <param name="password">The password.</param>
internal readonly struct LoginAttempt(string keyspace, string name, string password)
{
    /// <summary>The keyspace that the client logs in to.</summary>
    public string Keyspace => keyspace;

    /// <summary>The name, whether or not a user has it.</summary>
    public string Name => name;

    /// <summary>The password.</summary>
    public string Password => password;
}
