using Quorate.Core;
using Quorate.Rpc.Http2;
using Quorate.StateMachines.KeyValue;

namespace Quorate.Etcd.Door;

/// <summary>
/// The answer to a <see cref="DirectRequests">direct request</see> - a PutResponse, RangeResponse or TxnResponse - from where the node has its parts
/// straight to where it is sent from. The same bytes as <see cref="EtcdMessages"/>' message.
/// </summary>
internal readonly ref struct DirectAnswer : IAnswerMessage
{
    private readonly KvShortReply _reply;
    private readonly HeaderFields _header;
    private readonly int _recordBytes;
    private readonly int _responseBytes; // Of the response within a transaction.

    /// <param name="reply">What the node says.</param>
    /// <param name="cluster">For the header, as what follows.</param>
    /// <param name="member">The member that answers.</param>
    /// <param name="term">Its term.</param>
    public DirectAnswer(in KvShortReply reply, ulong cluster, ulong member, ulong term)
    {
        _reply = reply;
        _header = new HeaderFields(cluster, member, reply.IsTxn ? reply.TxnRevision : reply.Revision, term);
        _recordBytes = reply.HasRecord ? SizeOf(reply.Record) : 0;
        int header = ProtoSize.OfMessage(_header.Size);
        if (!reply.IsTxn)
        {
            Size = header + BodySize;
            return;
        }

        // Within a transaction a header says the revision and nothing else (etcd).
        _responseBytes = reply.HasResponse ? ProtoSize.OfMessage(InnerHeader.Size) + BodySize : 0;
        Size = header + (reply.Succeeded ? 2 : 0) + (reply.HasResponse ? ProtoSize.OfMessage(ProtoSize.OfMessage(_responseBytes)) : 0);
    }

    /// <inheritdoc/>
    public int Size { get; }

    private HeaderFields InnerHeader => new(0, 0, _reply.Revision, 0);

    // What a put's and a range's answer have after the header: a record, and a count.
    private int BodySize => (_reply.HasRecord ? ProtoSize.OfMessage(_recordBytes) : 0) + ProtoSize.OfNumber(_reply.Count);

    /// <inheritdoc/>
    public void WriteTo(Span<byte> to)
    {
        var writer = new ProtoWriter(to);
        _header.WriteTo(ref writer);
        if (_reply.IsTxn)
        {
            writer.Number(2, _reply.Succeeded ? 1 : 0);
            if (_reply.HasResponse)
            {
                writer.Message(3, ProtoSize.OfMessage(_responseBytes));
                writer.Message(_reply.IsRange ? 1 : 2, _responseBytes);
                InnerHeader.WriteTo(ref writer);
                WriteBody(ref writer);
            }
        }
        else
        {
            WriteBody(ref writer);
        }

        Invariant.Holds(writer.IsFull, $"an answer of {Size} bytes has another length");
    }

    private void WriteBody(ref ProtoWriter writer)
    {
        if (_reply.HasRecord)
        {
            writer.Message(2, _recordBytes);
            writer.Bytes(1, _reply.Record.Key);
            writer.Number(2, _reply.Record.CreateRevision);
            writer.Number(3, _reply.Record.ModRevision);
            writer.Number(4, _reply.Record.Version);
            writer.Bytes(5, _reply.Record.Value);
            writer.Number(6, _reply.Record.Lease);
        }

        writer.Number(4, _reply.Count);
    }

    private static int SizeOf(in KvRecordFields record) =>
        ProtoSize.OfBytes(record.Key.Length) + ProtoSize.OfNumber(record.CreateRevision) + ProtoSize.OfNumber(record.ModRevision)
        + ProtoSize.OfNumber(record.Version) + ProtoSize.OfBytes(record.Value.Length) + ProtoSize.OfNumber(record.Lease);

    // A ResponseHeader.
    private readonly struct HeaderFields(ulong cluster, ulong member, long revision, ulong term)
    {
        public int Size =>
            ProtoSize.OfNumber((long)cluster) + ProtoSize.OfNumber((long)member) + ProtoSize.OfNumber(revision) + ProtoSize.OfNumber((long)term);

        public void WriteTo(ref ProtoWriter writer)
        {
            writer.Message(1, Size);
            writer.Number(1, (long)cluster);
            writer.Number(2, (long)member);
            writer.Number(3, revision);
            writer.Number(4, (long)term);
        }
    }
}
