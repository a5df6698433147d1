using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Kafka.Machine.Access;

/// <summary>Ways to prove a password without telling it, with Kafka's numbers.</summary>
public enum ScramMechanism : byte
{
    /// <summary>SCRAM-SHA-256.</summary>
    Sha256 = 1,

    /// <summary>SCRAM-SHA-512.</summary>
    Sha512 = 2,
}

/// <summary>
/// What a server has to know of a password to judge proofs of it (RFC 5802, 3), and to prove in turn that it knows it. In keyspaces of this kind it is all that is stored of a
/// password, in the place of the hash that others have: kind u8 (2) | for each mechanism: number u8 | iterations varuint | salt bytes | stored key bytes | server key bytes.
/// </summary>
/// <param name="Mechanism">What for.</param>
/// <param name="Iterations">How often the password was hashed.</param>
/// <param name="Salt">With what.</param>
/// <param name="StoredKey">The hash of the key that the client proves to have.</param>
/// <param name="ServerKey">What the server proves to have.</param>
public sealed record ScramSecret(ScramMechanism Mechanism, int Iterations, ReadOnlyMemory<byte> Salt, ReadOnlyMemory<byte> StoredKey, ReadOnlyMemory<byte> ServerKey)
{
    /// <summary>What stands first in a password that is stored so; other kinds have other numbers.</summary>
    public const byte Kind = 2;

    /// <summary>Reads what is stored of a password. Empty if it is nothing, or of another kind.</summary>
    public static ImmutableArray<ScramSecret> ReadAll(ReadOnlySpan<byte> password)
    {
        if (password is not [Kind, ..]) { return []; }
        var reader = new ByteReader(password[1..]);
        var all = ImmutableArray.CreateBuilder<ScramSecret>();
        while (reader.Remaining > 0)
        {
            all.Add(new((ScramMechanism)reader.U8(), reader.ReadCount(int.MaxValue), reader.Bytes().ToArray(), reader.Bytes().ToArray(), reader.Bytes().ToArray()));
        }

        return reader.Failed ? [] : all.ToImmutable();
    }

    /// <summary>Writes the same. Empty if there are none: no password is right then.</summary>
    public static byte[] WriteAll(IReadOnlyCollection<ScramSecret> secrets)
    {
        if (secrets.Count == 0) { return []; }
        var password = new ByteWriter();
        password.U8(Kind);
        foreach (ScramSecret secret in secrets)
        {
            password.U8((byte)secret.Mechanism);
            password.VarUInt((ulong)secret.Iterations);
            password.Bytes(secret.Salt.Span);
            password.Bytes(secret.StoredKey.Span);
            password.Bytes(secret.ServerKey.Span);
        }

        return password.ToArray();
    }
}
