namespace Quorate.Doors.Common;

/// <summary>What is stored of passwords in a kind of keyspace.</summary>
/// <param name="Make">Makes it of a password; the number is <c>--bcrypt-cost</c>.</param>
/// <param name="OfNone">One that no password has. To compare with it takes as long.</param>
/// <param name="IsOf">True if it was made of that password.</param>
internal sealed record PasswordForm(Func<string, int, byte[]> Make, Func<int, byte[]> OfNone, Func<ReadOnlyMemory<byte>, string, bool> IsOf)
{
    /// <summary>The default of <c>--bcrypt-cost</c>.</summary>
    public const int DefaultCost = 10;

    /// <summary>Replaces <see cref="Make"/> if the result depends on a stored password that stays valid.</summary>
    public Func<string, ReadOnlyMemory<byte>, byte[]>? MakeBeside { get; init; }

    /// <summary>A hash that takes long.</summary>
    public static PasswordForm Hash { get; } = new(PasswordHash.Make, PasswordHash.OfNone, static (hash, password) => PasswordHash.IsOf(hash.Span, password));
}
