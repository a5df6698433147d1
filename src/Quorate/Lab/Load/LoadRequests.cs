using System.Buffers.Text;
using System.Globalization;
using Google.Protobuf;
using Quorate.Bench;
using Quorate.Checking.Live;
using Quorate.Client.Calls;
using Quorate.Core;
using Quorate.FrontDoors.Etcd.Protos;

namespace Quorate.Lab.Load;

/// <summary>The questions of the load as requests to an etcd keyspace, and their answers. For one thread.</summary>
internal sealed class LoadRequests
{
    private const int Digits = 10;

    private readonly string _prefix;
    private readonly BenchStep _write;
    private readonly BenchStep _linearizable;
    private readonly BenchStep _eventual;

    /// <param name="run">What no other run is called: its keys are new ones, also in a directory that is kept.</param>
    public LoadRequests(string run)
    {
        _prefix = $"lab/{run}/";
        ByteString folder = ByteString.CopyFromUtf8(_prefix);
        var plan = new BenchPlan { Workload = BenchWorkload.Put, Endpoints = [], KeyBytes = Digits, ValueBytes = Digits };
        _write = Step(new("write", Rpcs.Put.Path, (fields, _) => new PutRequest { Key = In(fields), Value = fields.Value }, NoJudge));
        _linearizable = Step(new("read", Rpcs.Range.Path, (fields, _) => new RangeRequest { Key = In(fields) }, NoJudge));
        _eventual = Step(new("eventual read", Rpcs.Range.Path, (fields, _) => new RangeRequest { Key = In(fields), Serializable = true }, NoJudge));

        BenchStep Step(RequestKind kind) => new(kind, 0, new RequestTemplate(kind.Build, plan, new Prng(1)), null);
        ByteString In(RequestFields fields) => ByteString.CopyFrom([.. folder.Span, .. fields.Key.Span]);
        static string? NoJudge(ReadOnlySpan<byte> answer, in BenchTicket ticket) => null;
    }

    /// <summary>Creates the request that deletes the keys with numbers below a limit. Thread-safe.</summary>
    public DeleteRangeRequest DeleteBelow(int key) => new()
    {
        Key = ByteString.CopyFromUtf8(_prefix),
        RangeEnd = ByteString.CopyFromUtf8(_prefix + key.ToString("D10", CultureInfo.InvariantCulture)),
    };

    /// <summary>How a question is sent.</summary>
    public BenchStep StepOf(in LoadRequest question) => question.Kind switch { LoadKind.Write => _write, LoadKind.Linearizable => _linearizable, _ => _eventual };

    /// <summary>Its message. Valid until the next call.</summary>
    public ReadOnlySpan<byte> MessageOf(LoadRequest question)
    {
        RequestTemplate template = StepOf(question).Template;
        ReadOnlySpan<byte> message = template.For((uint)question.Key, (uint)question.Key);
        if (question.Kind != LoadKind.Write) { return message; }
        Span<byte> value = stackalloc byte[Digits];
        question.Value.TryFormat(value, out _, "D10", CultureInfo.InvariantCulture);
        template.OverwriteValue(value);
        return message;
    }

    /// <summary>What an answer says.</summary>
    public static LoadResponse Read(in LoadRequest question, ReadOnlySpan<byte> answer)
    {
        for (var fields = new ProtoWalker(answer); fields.Next();)
        {
            if (question.Kind == LoadKind.Write && fields.Field == PutResponse.HeaderFieldNumber)
            {
                return new(LoadOutcome.Ok, Revision: (long)NumberIn(fields.Bytes, ResponseHeader.RevisionFieldNumber));
            }

            if (question.Kind != LoadKind.Write && fields.Field == RangeResponse.KvsFieldNumber)
            {
                return new(LoadOutcome.Ok, ValueIn(fields.Bytes), (long)NumberIn(fields.Bytes, KeyValue.ModRevisionFieldNumber));
            }
        }

        return new(LoadOutcome.Ok);
    }

    private static ulong NumberIn(ReadOnlySpan<byte> message, int field)
    {
        for (var fields = new ProtoWalker(message); fields.Next();)
        {
            if (fields.Field == field) { return fields.Number; }
        }

        return 0;
    }

    private static int ValueIn(ReadOnlySpan<byte> message)
    {
        for (var fields = new ProtoWalker(message); fields.Next();)
        {
            if (fields.Field == KeyValue.ValueFieldNumber && Utf8Parser.TryParse(fields.Bytes, out int value, out int read) && read == fields.Bytes.Length) { return value; }
        }

        return -1;
    }
}
