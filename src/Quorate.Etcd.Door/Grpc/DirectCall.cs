using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using Google.Protobuf;
using Quorate.Core;
using Quorate.Doors.Audit;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Node;
using Quorate.Replication;
using Quorate.Rpc;
using Quorate.Rpc.Http2;
using Quorate.StateMachines.Common;
using Quorate.StateMachines.KeyValue;

namespace Quorate.Etcd.Door;

/// <summary>
/// A hot unary call on its way from its request's bytes to its answer's, without messages and tasks in between. It belongs to a stream and serves one call
/// after the other with it, so in steady state nothing is allocated here.
/// </summary>
/// <remarks>
/// Only what is plain goes this way. Whatever else turns up - users, refusals, a node that does not answer - goes on in the general way, which has the words
/// for it; a request that could not be begun here has had no effect.
/// </remarks>
[SuppressMessage("Reliability", "CA2012", Justification = "What is kept of a ValueTask is its awaiter, which GoOn consumes, once.")]
internal sealed class DirectCall : CallSubject, IInlineCaller
{
    /// <summary>Requests beyond this go the general way: buffers are kept, and beside so many bytes a message is cheap.</summary>
    public const int MostBytes = 4096;

    private readonly Http2Stream _stream;
    private readonly Action _goOn;
    private readonly ProposalBuffers _buffers = new(); // Of a get: its key, and room for the key's place in the store.
    private UnaryRoute _route = null!;
    private EtcdService _service = null!;
    private RpcCall _call;
    private Term _term;
    private long _start;
    private DirectForm _form;
    private bool _isRead;
    private bool _isSerializable;
    private ReadLevel _level;
    private ConfiguredValueTaskAwaitable<ProposeResult>.ConfiguredValueTaskAwaiter _proposing;
    private ConfiguredValueTaskAwaitable<ReadResult>.ConfiguredValueTaskAwaiter _reading;

    public DirectCall(Http2Stream stream)
    {
        _stream = stream;
        _goOn = GoOn;
    }

    /// <inheritdoc/>
    public override ReadOnlyMemory<byte> Key =>
        _isRead ? _buffers.Command.WrittenMemory : KvCommand.TryDecode(_buffers.Command.WrittenMemory, out KvCommand? command) ? KeyOf(command) : default;

    /// <inheritdoc/>
    public override IMessage? Request => _isRead ? new RangeRequest { Key = ByteString.CopyFrom(_buffers.Command.Written), Serializable = _isSerializable } : null;

    /// <summary>Begins to serve a request. False if it must go the general way: nothing has happened then.</summary>
    /// <param name="route">The RPC's.</param>
    /// <param name="service">The keyspace.</param>
    /// <param name="form">What it takes.</param>
    /// <param name="message">The request, valid until this returns.</param>
    public bool TryStart(UnaryRoute route, EtcdService service, DirectForm form, in ReadOnlySequence<byte> message)
    {
        if (message.IsSingleSegment) { return TryStart(route, service, form, message.FirstSpan); }
        Span<byte> request = stackalloc byte[(int)message.Length];
        message.CopyTo(request);
        return TryStart(route, service, form, request);
    }

    /// <inheritdoc/>
    public void PrefetchFor(IReadView view)
    {
        try
        {
            _buffers.Reply.Clear();
            KvQueries.ForeseeGet(view, _buffers.Command.Written, _buffers.Reply);
        }
        catch (Exception)
        {
            // The read will meet it too, and tell.
        }
    }

    private bool TryStart(UnaryRoute route, EtcdService service, DirectForm form, ReadOnlySpan<byte> request)
    {
        (_form, _isRead) = (form, form == DirectForm.Range);
        _buffers.Command.Clear();
        _isSerializable = false;
        if (_isRead)
        {
            if (!DirectRequests.TryGet(request, out ReadOnlySpan<byte> key, out _isSerializable)) { return false; }
            _buffers.Command.Raw(key);
        }
        else if (!service.TryEncode(form, request, _buffers.Command))
        {
            return false;
        }

        _call = GrpcRoute.CallOf(_stream) with { Subject = this };
        if (_call.Reads is { } wish && (wish.Objection is not null || (wish.IsTold && !_isRead))) { return false; }
        _level = route.Served.LevelOf(_call, _isSerializable);
        if (!route.Served.ServesDirectly(_call, allowedOnLearner: _isRead && _level.Kind != ReadKind.Linearizable))
        {
            return false;
        }

        (Times, Refusal) = (null, null);
        (_route, _service) = (route, service);
        _start = route.Begin(request.Length);
        DoorThread.Caller = this;
        try
        {
            if (!Ask(service)) { return true; }
        }
        catch (Exception e)
        {
            _ = route.FinishAsync(_stream, ValueTask.FromException<RpcResult>(e), _start, this);
            return true;
        }
        finally
        {
            DoorThread.Caller = null;
        }

        GoOn();
        return true;
    }

    // True if the node has answered already; else GoOn follows by itself.
    private bool Ask(EtcdService service)
    {
        if (_isRead)
        {
            _reading = service.ReadDirectly(_level, _call).ConfigureAwait(false).GetAwaiter();
            if (_reading.IsCompleted) { return true; }
            _reading.UnsafeOnCompleted(_goOn);
        }
        else
        {
            _proposing = _route.Served.ProposeDirectly(_buffers, _call, out _term).ConfigureAwait(false).GetAwaiter();
            if (_proposing.IsCompleted) { return true; }
            _proposing.UnsafeOnCompleted(_goOn);
        }

        return false;
    }

    private void GoOn()
    {
        ValueTask sending = default;
        ValueTask<RpcResult>? general;
        try
        {
            general = _isRead ? AnswerRead(ref sending) : AnswerProposal(ref sending);
        }
        catch (Exception e)
        {
            general = ValueTask.FromException<RpcResult>(e); // A damaged file, above all.
        }

        // The next call may begin as soon as this one is ended, so nothing of this object is looked at after that.
        (UnaryRoute route, Http2Stream stream, long start) = (_route, _stream, _start);
        if (general is { } result) { _ = route.FinishAsync(stream, result, start, this); }
        else if (sending.IsCompletedSuccessfully) { route.End(stream, GrpcStatus.OK, start, this); }
        else { _ = route.EndAfterAsync(stream, sending, start, this); }
    }

    // Null: the answer is on its way.
    private ValueTask<RpcResult>? AnswerProposal(ref ValueTask sending)
    {
        ProposeResult proposed = _proposing.GetResult();
        Times = proposed.Times;
        if (_route.Served.FailureOf(proposed.Outcome, _term) is { } failure) { return new(failure); }
        if (!KvShortReply.TryRead(proposed.Reply.Span, out KvShortReply reply) || IsLarge(reply))
        {
            return Audit(AuditClass.Write).WatchAsync(request: null, _service.AnswerAtLength(_buffers, _call));
        }

        sending = Answer(reply);
        return null;
    }

    private ValueTask<RpcResult>? AnswerRead(ref ValueTask sending)
    {
        ReadResult read = _reading.GetResult();
        Times = read.Times;
        if (read.View is not { } view) { return new(RpcErrors.Of(read.Outcome)); }
        bool isLarge = false;
        try
        {
            if (!_route.Served.AsksForUsers(view))
            {
                _buffers.Reply.Clear();
                KvShortReply reply = KvQueries.Get(view, _buffers.Command.Written, _buffers.Reply);
                bool mustWait = reply.IsLocked && _level.Kind == ReadKind.Linearizable;
                isLarge = !mustWait && IsLarge(reply);
                bool isRefused = reply.Revision == 1 && KvQueries.AwaitsRestore(view, KvNeeds.Range(default, default));
                if (!isLarge && !mustWait && !isRefused)
                {
                    if (_call.Reads is { IsTold: true } wish) { _route.Served.Tell(wish, read.Served, reply.Revision); }
                    sending = Answer(reply);
                    return null;
                }
            }
        }
        finally
        {
            view.Recycle();
        }

        // The key is locked, a restore runs, or authentication has just been enabled. Or the value is large, and this
        // member need not ask the others again for a state that it has seen.
        var request = new RangeRequest { Key = ByteString.CopyFrom(_buffers.Command.Written), Serializable = _isSerializable || isLarge };
        return Audit(AuditClass.Read).WatchAsync(request, _service.Range(request, _call));
    }

    // The call is denied if authentication has just been enabled.
    private AuditedCall Audit(AuditClass sort) => new(
        _route.Served,
        _isRead ? "/etcdserverpb.KV/Range" : _form == DirectForm.Put ? "/etcdserverpb.KV/Put" : "/etcdserverpb.KV/Txn",
        sort, _call);

    // It must ask for memory: its client may not take it soon.
    private static bool IsLarge(in KvShortReply reply) => reply.HasRecord && reply.Record.Value.Length > EtcdService.PageBytes;

    private ValueTask Answer(in KvShortReply reply)
    {
        DirectAnswer answer = _service.AnswerOf(reply);
        _route.CountSent(answer.Size);
        return _stream.Connection.AnswerAsync(_stream, answer);
    }

    /// <summary>The first key of a command.</summary>
    private static ReadOnlyMemory<byte> KeyOf(KvCommand? command) => command switch
    {
        KvCommand.Put put => put.Key,
        KvCommand.DeleteRange delete => delete.Key,
        KvCommand.Txn { Compares: [var first, ..] } => first.Key,
        KvCommand.Txn { Success: [var first, ..] } => KeyOf(first),
        _ => default,
    };
}
