using System.Text;
using Quorate.Core;
using Quorate.StateMachines.Common;

namespace Quorate.DynamoDb.Machine.Items;

/// <summary>Identifies all attempts of one call.</summary>
/// <param name="Id">A hash of the user and of the id that the client chose.</param>
/// <param name="Request">A hash of the request.</param>
public sealed record Invocation(UInt128 Id, ulong Request)
{
    /// <summary>Hashes an amz-sdk-invocation-id or a ClientRequestToken. Returns null if there is none.</summary>
    public static Invocation? Of(string user, string? id, ReadOnlySpan<byte> request)
    {
        if (string.IsNullOrEmpty(id)) { return null; }
        UInt128 hash = SipHash.Compute(Encoding.UTF8.GetBytes(id), SipHash.Compute(Encoding.UTF8.GetBytes(user), 0));
        return new(hash, unchecked((ulong)SipHash.Compute(request, hash)));
    }

    /// <summary>Reads an invocation.</summary>
    public static Invocation Read(ref ByteReader from) => new(new UInt128(from.U64(), from.U64()), from.U64());

    /// <summary>Appends the encoded invocation.</summary>
    public void Write(ByteWriter to)
    {
        to.U64((ulong)(Id >> 64));
        to.U64(unchecked((ulong)Id));
        to.U64(Request);
    }
}
