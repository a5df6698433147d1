using System.Collections.Immutable;
using Quorate.Core;
using Quorate.StateMachines.Common;
using Quorate.StateMachines.Transactions;

namespace Quorate.Amqp.Machine;

/// <summary>One operation of a <see cref="QueuePart"/>.</summary>
public abstract record PartStep;

/// <summary>Acknowledges a delivery. A stale receipt is a false condition.</summary>
/// <param name="Receipt">The delivery.</param>
public sealed record AckStep(Receipt Receipt) : PartStep;

/// <summary>Publishes a message.</summary>
/// <param name="VirtualHost">The virtual host of its exchange.</param>
/// <param name="IsMandatory">True to refuse the part unless a queue gets the message.</param>
/// <param name="Encoded">What <see cref="Message.Write"/> wrote.</param>
public sealed record PublishStep(string VirtualHost, bool IsMandatory, ReadOnlyMemory<byte> Encoded) : PartStep;

/// <summary>What a queue keyspace does in a transaction across keyspaces.</summary>
/// <remarks>
/// The format is <c>1 | caller | count varuint</c>, and then for each step <c>0 | receipt</c> or
/// <c>1 | virtual host | mandatory u8 | message bytes</c>. The results have a varuint for each step: 0 for an
/// acknowledgement, and for a publish one more than the number of its copies.
/// </remarks>
/// <param name="Caller">The sender.</param>
/// <param name="Steps">The operations, in order.</param>
public sealed record QueuePart(KvCaller Caller, ImmutableArray<PartStep> Steps)
{
    private const byte Format = 1;

    internal bool Publishes => Steps.Any(static step => step is PublishStep);

    /// <summary>Returns each step's number of copies; null for an acknowledgement.</summary>
    public static List<int?> ReadResults(ReadOnlySpan<byte> results)
    {
        var copies = new List<int?>();
        for (var from = new ByteReader(results); from.Remaining > 0;)
        {
            copies.Add(from.Count(int.MaxValue) is > 0 and int number ? number - 1 : null);
        }

        return copies;
    }

    /// <summary>Returns the encoded part.</summary>
    public ReadOnlyMemory<byte> Encode()
    {
        var to = new ByteWriter();
        to.U8(Format);
        Connection.Write(to, Caller);
        to.VarUInt((ulong)Steps.Length);
        foreach (PartStep step in Steps)
        {
            to.Bool(step is PublishStep);
            if (step is not PublishStep publish)
            {
                ((AckStep)step).Receipt.Write(to);
                continue;
            }

            to.Text(publish.VirtualHost);
            to.Bool(publish.IsMandatory);
            to.Bytes(publish.Encoded.Span);
        }

        return to.WrittenMemory;
    }

    /// <summary>Reads a part without copying its messages. Returns null if it is malformed.</summary>
    internal static QueuePart? Decode(ReadOnlyMemory<byte> bytes)
    {
        var from = new ByteReader(bytes.Span);
        if (from.U8() != Format) { return null; }
        KvCaller caller = Connection.ReadCaller(ref from);
        var steps = new PartStep[from.Count(TransactionLimits.MaxOperations)];
        for (int i = 0; i < steps.Length; i++)
        {
            if (!from.Bool())
            {
                steps[i] = new AckStep(Receipt.Read(ref from));
                continue;
            }

            (string host, bool isMandatory) = (from.Name(), from.Bool());
            ReadOnlySpan<byte> message = from.Bytes();
            if (!Message.TryParse(message, out _)) { return null; }
            int end = bytes.Length - from.Remaining;
            steps[i] = new PublishStep(host, isMandatory, bytes[(end - message.Length)..end]);
        }

        return from.AtEnd ? new(caller, [.. steps]) : null;
    }
}
