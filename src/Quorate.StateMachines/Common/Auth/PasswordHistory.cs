using Quorate.Core;

namespace Quorate.StateMachines.Common;

/// <summary>The password that stays valid beside the new one during a rotation.</summary>
/// <param name="Hash">As <see cref="KvUser.Password"/>.</param>
/// <param name="Revision">Its <see cref="KvUser.PasswordRevision"/>, which is below that of the new one.</param>
/// <param name="Until">When it expires, in Unix milliseconds, or <see cref="UntilRetired"/>.</param>
/// <param name="Verifier">As <see cref="ClusterUser.Verifier"/>. Only a copy has it.</param>
public sealed record OldPassword(
    ReadOnlyMemory<byte> Hash, long Revision, long Until, ReadOnlyMemory<byte> Verifier = default)
{
    /// <summary>The expiry time of a password that only a command retires.</summary>
    public const long UntilRetired = long.MaxValue;
}

/// <summary>
/// What a user keeps of its earlier passwords. It needs <see cref="FeatureLevel.CredentialRotation"/>.
/// </summary>
/// <param name="Binding">The <see cref="KvUser.Binding"/> from before the first change.</param>
/// <param name="Old">The previous password, until it is retired.</param>
public sealed record PasswordHistory(ReadOnlyMemory<byte> Binding, OldPassword? Old)
{
    /// <summary>Returns the history without a password that has expired at a time in Unix milliseconds.</summary>
    public PasswordHistory At(long now) => Old?.Until <= now ? this with { Old = null } : this;

    /// <summary>Appends the history.</summary>
    public void Write(ByteWriter to)
    {
        ArgumentNullException.ThrowIfNull(to);
        to.Bytes(Binding.Span);
        to.Bool(Old is not null);
        if (Old is null) { return; }
        to.Bytes(Old.Hash.Span);
        to.VarInt(Old.Revision);
        to.VarInt(Old.Until);
        to.Bytes(Old.Verifier.Span);
    }

    internal static PasswordHistory Read(ref ByteReader from) => new(
        from.Bytes().ToArray(),
        from.Bool() ? new(from.Bytes().ToArray(), from.VarInt(), from.VarInt(), from.Bytes().ToArray()) : null);
}
