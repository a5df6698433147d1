using System.Collections.Immutable;
using Quorate.Core;

namespace Quorate.Amqp.Machine;

/// <summary>What became of one operation.</summary>
public enum Outcome : byte
{
    /// <summary>It was done.</summary>
    Done = 0,

    /// <summary>No queue got the message. It is confirmed, and returned first if it is mandatory.</summary>
    Unroutable = 1,

    /// <summary>A full queue refused the message. Other queues keep their copies.</summary>
    Rejected = 2,

    /// <summary>The queue has no ready message, the receipt is stale, or the lease has ended.</summary>
    Nothing = 3,

    /// <summary>It failed, with a code and a text. The channel's later operations are skipped.</summary>
    Failed = 4,

    /// <summary>It was not done, because of the outcome of an earlier operation of its channel.</summary>
    Skipped = 5,

    /// <summary>
    /// It was not done, because it needs space. Send it again later. The channel's later operations are skipped, except
    /// those that settle messages or report them as sent.
    /// </summary>
    NoSpace = 6,

    /// <summary>
    /// It was not done, because the batch has done much work or its queue has unfinished work. Send it again, with the
    /// later operations of its channel.
    /// </summary>
    Later = 7,

    /// <summary>
    /// A connection of another member has exclusive use. The numbers are that member's lease and its deadline. If the
    /// lease ends, send the operation again. If it is renewed, the operation has failed with the code and the text.
    /// The channel's later operations are skipped. The deadline of a suspended lease is given as 0.
    /// </summary>
    Contested = 8,
}

/// <summary>The reply codes of AMQP with which an operation can fail.</summary>
public enum ReplyCode
{
    /// <summary>The operation has not failed.</summary>
    None = 0,

    /// <summary>ACCESS_REFUSED.</summary>
    AccessRefused = 403,

    /// <summary>NOT_FOUND.</summary>
    NotFound = 404,

    /// <summary>RESOURCE_LOCKED.</summary>
    ResourceLocked = 405,

    /// <summary>PRECONDITION_FAILED.</summary>
    PreconditionFailed = 406,

    /// <summary>SYNTAX_ERROR: the arguments of the operation are malformed.</summary>
    SyntaxError = 502,

    /// <summary>NOT_IMPLEMENTED, which closes the connection.</summary>
    NotImplemented = 540,
}

/// <summary>The result of one operation. The default is done, without numbers.</summary>
/// <param name="Outcome">What became of it.</param>
public readonly record struct OpResult(Outcome Outcome)
{
    private const byte HasDetails = 0x80;

    private readonly string? _text;
    private readonly ImmutableArray<long> _numbers;

    /// <summary>Creates a failure.</summary>
    public OpResult(ReplyCode code, string text)
        : this(Outcome.Failed) => (Code, _text) = (code, text);

    /// <summary>The code of a failure.</summary>
    public ReplyCode Code { get; init; }

    /// <summary>The explanation of a failure, without the code's name.</summary>
    public string Text { get => _text ?? ""; init => _text = value; }

    /// <summary>What the operation returns, as its documentation says.</summary>
    public ImmutableArray<long> Numbers { get => _numbers.IsDefault ? [] : _numbers; init => _numbers = value; }

    internal static OpResult Done(params ReadOnlySpan<long> numbers) => new() { Numbers = [.. numbers] };

    /// <summary>Reads a result of a reply.</summary>
    public static OpResult Read(ref ByteReader from)
    {
        byte first = from.U8();
        var result = new OpResult((Outcome)(first & ~HasDetails));
        if (first < HasDetails) { return result; }
        result = result with { Code = (ReplyCode)from.U16(), Text = from.Text() };
        long[] numbers = new long[from.ReadCount(from.Remaining)];
        for (int i = 0; i < numbers.Length; i++) { numbers[i] = from.VarInt(); }
        return result with { Numbers = [.. numbers] };
    }

    /// <summary>Writes it as a part of a reply.</summary>
    public void Write(ByteWriter to)
    {
        bool hasDetails = _text is not null || !_numbers.IsDefault;
        to.U8((byte)((byte)Outcome | (hasDetails ? HasDetails : 0)));
        if (!hasDetails) { return; }
        to.U16((ushort)Code);
        to.Text(Text);
        to.VarUInt((ulong)Numbers.Length);
        to.Numbers(Numbers.AsSpan());
    }
}
