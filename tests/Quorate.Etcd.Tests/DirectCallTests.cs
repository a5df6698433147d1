using Google.Protobuf;
using Quorate.Client.Calls;
using Quorate.Core;
using Quorate.Etcd.Door;
using Quorate.Fixtures;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.StateMachines.KeyValue;
using Xunit;

namespace Quorate.Etcd.Tests;

/// <summary>The hot calls have a way of their own, without messages. It must be the same door.</summary>
public class DirectCallTests
{
    private static readonly string[] Keys = ["a", "b", "c\0", "d"];

    // A field that etcd does not have changes no meaning, and makes a request take the general way.
    private static readonly byte[] UnknownField = [0x98, 0x06, 1]; // Number 99: 1.

    // Property: whatever is asked, the direct way and the general one answer alike, and leave the same store behind.
    [Fact]
    [Trait("Category", "Slow")]
    public async Task Both_ways_answer_alike()
    {
        await using EtcdDoor direct = await EtcdDoor.Open(static options => options with { MaxTxnOps = 3 });
        await using EtcdDoor general = await EtcdDoor.Open(static options => options with { MaxTxnOps = 3 });
        await direct.Call(Rpcs.LeaseGrant, new LeaseGrantRequest { ID = 7, TTL = 100 });
        await general.Call(Rpcs.LeaseGrant, new LeaseGrantRequest { ID = 7, TTL = 100 });
        await direct.Call(Rpcs.Range, EtcdDoor.NewRange("a")); // Until the first read nobody knows whether users are asked for.
        var random = new Prng(5);
        for (int i = 0; i < 1500; i++)
        {
            (string asked, Task<string> first, Task<string> second) = random.Below(3) switch
            {
                0 => Ask(Rpcs.Put, AnyPut(random)),
                1 => Ask(Rpcs.Range, AnyRange(random)),
                _ => Ask(Rpcs.Txn, AnyTxn(random)),
            };
            Assert.True(await first == await second, $"request {i}, {asked}: {await first} against {await second}");
        }

        Assert.Equal(general.Node.Records, direct.Node.Records);

        (string, Task<string>, Task<string>) Ask<TRequest, TResponse>(Rpc<TRequest, TResponse> method, TRequest request)
            where TRequest : class, IMessage<TRequest>, new()
            where TResponse : class, IMessage<TResponse> =>
            (request.ToString()!, Answer(direct, method, request), Answer(general, method, WithUnknownField(request)));
    }

    // Property: a request that is taken becomes the very command that its message becomes; and what clients send all day is taken.
    [Fact]
    public void Requests_become_the_same_commands()
    {
        var random = new Prng(6);
        int taken = 0;
        for (int i = 0; i < 5000; i++)
        {
            bool isPut = random.Below(2) == 0;
            IMessage request = isPut ? AnyPut(random) : AnyTxn(random);
            var command = new ByteWriter();
            bool isTaken = isPut
                ? DirectRequests.TryPut(request.ToByteArray(), command, out _)
                : DirectRequests.TryTxn(request.ToByteArray(), 128, command, out _);
            if (!isTaken) { continue; }
            taken++;
            KvCommand expected = isPut ? EtcdMessages.ToCommand((PutRequest)request) : EtcdMessages.ToCommand((TxnRequest)request);
            Assert.Equal(KvRefusal.None, RequestChecks.Check(expected));
            var general = new ByteWriter();
            expected.Encode(general);
            Assert.True(general.Written.SequenceEqual(command.Written), $"{request}");
        }

        Assert.InRange(taken, 1000, 4900);
        var compareAndPut = new TxnRequest
        {
            Compare = { new Compare { Key = ByteString.CopyFromUtf8("a"), Target = Compare.Types.CompareTarget.Mod, ModRevision = 5 } },
            Success = { new RequestOp { RequestPut = EtcdDoor.NewPut("a", "1") } },
            Failure = { new RequestOp { RequestRange = EtcdDoor.NewRange("a") } },
        };
        Assert.True(DirectRequests.TryTxn(compareAndPut.ToByteArray(), 128, new ByteWriter(), out int bytes));
        Assert.Equal(2, bytes);
        compareAndPut.Compare[0].RangeEnd = ByteString.CopyFromUtf8("b");
        Assert.False(DirectRequests.TryTxn(compareAndPut.ToByteArray(), 128, new ByteWriter(), out _)); // What it looks at has to be counted first.
        Assert.True(DirectRequests.TryGet(new RangeRequest { Key = ByteString.CopyFromUtf8("a"), Serializable = true }.ToByteArray(), out _, out bool isSerializable));
        Assert.True(isSerializable);
    }

    // Property: an answer has the same bytes as its message.
    [Fact]
    public void Answers_are_the_same_bytes()
    {
        var gen = new KeyValueGen(new Prng(11)) { Current = 50 };
        var model = new KeyValueModel();
        int read = 0;
        for (int i = 0; i < 5000; i++)
        {
            KvReply reply = model.Do(gen.Command());
            var bytes = new ByteWriter();
            reply.Encode(bytes);
            if (!KvShortReply.TryRead(bytes.Written, out KvShortReply found)) { continue; }
            read++;
            var answer = new DirectAnswer(found, cluster: ulong.MaxValue, member: 300, term: 7);
            byte[] written = new byte[answer.Size];
            answer.WriteTo(written);
            var header = new ResponseHeader { ClusterId = ulong.MaxValue, MemberId = 300, RaftTerm = 7, Revision = reply.Revision };
            Assert.True(EtcdMessages.ToMessage(reply, header).ToByteArray().AsSpan().SequenceEqual(written), $"{reply}");
        }

        Assert.InRange(read, 500, 4500);
    }

    // Broken bytes are never taken for a request, and never read beyond their end.
    [Fact]
    public void Broken_requests_are_left_to_the_parser()
    {
        var random = new Prng(8);
        for (int i = 0; i < 20_000; i++)
        {
            byte[] request = random.Below(2) == 0 ? AnyPut(random).ToByteArray() : AnyTxn(random).ToByteArray();
            if (request.Length == 0) { continue; }
            request[random.Below(request.Length)] = (byte)random.Below(256);
            byte[] part = request[..random.Below(request.Length + 1)];
            AssertSame(part, PutRequest.Parser, DirectRequests.TryPut(part, new ByteWriter(), out _));
            AssertSame(part, TxnRequest.Parser, DirectRequests.TryTxn(part, 128, new ByteWriter(), out _));
            AssertSame(part, RangeRequest.Parser, DirectRequests.TryGet(part, out _, out _));
        }

        static void AssertSame<T>(byte[] bytes, MessageParser<T> parser, bool isTaken)
            where T : IMessage<T>
        {
            if (isTaken) { parser.ParseFrom(bytes); }
        }
    }

    private static T WithUnknownField<T>(T request)
        where T : class, IMessage<T>, new()
    {
        var same = new T();
        same.MergeFrom([.. request.ToByteArray(), .. UnknownField]);
        return same;
    }

    private static async Task<string> Answer<TRequest, TResponse>(EtcdDoor door, Rpc<TRequest, TResponse> method, TRequest request)
        where TRequest : IMessage<TRequest>
        where TResponse : class, IMessage<TResponse>
    {
        try
        {
            return (await door.Call(method, request)).ToString()!;
        }
        catch (RpcFailure error)
        {
            return $"{error.Status}: {error.Message}";
        }
    }

    private static ByteString AnyKey(Prng random) => random.Below(30) == 0 ? ByteString.Empty : ByteString.CopyFromUtf8(Keys[random.Below(Keys.Length)]);

    private static bool Rarely(Prng random) => random.Below(8) == 0;

    private static PutRequest AnyPut(Prng random) => new()
    {
        Key = AnyKey(random),
        Value = ByteString.CopyFromUtf8(new string('v', random.Below(20) == 0 ? 5000 : random.Below(200))),
        Lease = Rarely(random) ? random.Below(2) + 7 : 0,
        PrevKv = random.Below(2) == 0,
        IgnoreValue = Rarely(random),
        IgnoreLease = Rarely(random),
    };

    private static RangeRequest AnyRange(Prng random) => new()
    {
        Key = AnyKey(random),
        RangeEnd = Rarely(random) ? ByteString.CopyFromUtf8("d") : ByteString.Empty,
        Serializable = random.Below(2) == 0,
        KeysOnly = Rarely(random),
        CountOnly = Rarely(random),
        Revision = Rarely(random) ? random.Below(20) : 0,
    };

    private static TxnRequest AnyTxn(Prng random)
    {
        var txn = new TxnRequest();
        for (int i = random.Below(3); i > 0; i--) { txn.Compare.Add(AnyCompare(random)); }
        for (int i = random.Below(8) == 0 ? 4 : random.Below(2); i > 0; i--) { txn.Success.Add(AnyOperation(random)); }
        for (int i = random.Below(8) == 0 ? 2 : random.Below(2); i > 0; i--) { txn.Failure.Add(AnyOperation(random)); }
        return txn;
    }

    private static Compare AnyCompare(Prng random)
    {
        var compare = new Compare
        {
            Key = AnyKey(random),
            Target = (Compare.Types.CompareTarget)random.Below(5),
            Result = (Compare.Types.CompareResult)random.Below(4),
            RangeEnd = Rarely(random) ? ByteString.CopyFromUtf8("d") : ByteString.Empty,
        };
        switch (random.Below(6)) // Often not the operand that the target names.
        {
            case 0: compare.Version = random.Below(3); break;
            case 1: compare.CreateRevision = random.Below(30); break;
            case 2: compare.ModRevision = -random.Below(30); break;
            case 3: compare.Value = ByteString.CopyFromUtf8(new string('v', random.Below(3))); break;
            case 4: compare.Lease = 7; break;
            default: break;
        }

        return compare;
    }

    private static RequestOp AnyOperation(Prng random) => random.Below(10) switch
    {
        0 => new RequestOp(),
        1 => new RequestOp { RequestDeleteRange = new DeleteRangeRequest { Key = AnyKey(random), PrevKv = true } },
        2 => new RequestOp { RequestTxn = new TxnRequest { Success = { new RequestOp { RequestPut = AnyPut(random) } } } },
        < 6 => new RequestOp { RequestRange = AnyRange(random) },
        _ => new RequestOp { RequestPut = AnyPut(random) },
    };
}
