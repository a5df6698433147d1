namespace Quorate.Kafka.Machine.Access;

/// <summary>Who sends a request, as a door found out.</summary>
/// <param name="User">His name; empty if he has not shown one.</param>
/// <param name="Password">The revision of the password that he has shown: with another one, or as another user of that name, he has to log in anew.</param>
/// <param name="Host">The address that he comes from.</param>
public readonly record struct StreamCaller(string User, long Password, string Host)
{
    /// <summary>In place of a password: he has shown a certificate.</summary>
    public const long Certificate = -1;

    private const long Member = -2;

    /// <summary>Whoever has not said who he is.</summary>
    public static StreamCaller Nobody => new("", 0, "");

    /// <summary>A node of the cluster itself, which may do everything.</summary>
    public static StreamCaller Node => new("", Member, "");

    /// <summary>True of <see cref="Node"/>.</summary>
    public bool IsNode => Password == Member;
}
