using System.Text.Json;

namespace Quorate.Amqp.Door.Wire;

/// <summary>The reply codes with which the server closes a channel or a connection.</summary>
internal enum ErrorCode
{
    None = 0,
    ConnectionForced = 320,
    AccessRefused = 403,
    NotFound = 404,
    ResourceLocked = 405,
    PreconditionFailed = 406,
    FrameError = 501,
    SyntaxError = 502,
    CommandInvalid = 503,
    ChannelError = 504,
    UnexpectedFrame = 505,
    ResourceError = 506,
    NotAllowed = 530,
    NotImplemented = 540,
    InternalError = 541,
}

/// <summary>An error that closes a channel or a connection. Its message is the text that the client gets.</summary>
/// <param name="code">The reply code.</param>
/// <param name="explanation">The text that follows the code's name.</param>
internal sealed class ProtocolException(ErrorCode code, string explanation)
    : Exception($"{NameOf(code)} - {explanation}")
{
    /// <summary>The reply code.</summary>
    public ErrorCode Code => code;

    /// <summary>The text that follows the code's name.</summary>
    public string Explanation { get; } = explanation;

    /// <summary>The method that caused the error, if any.</summary>
    public Method Method { get; set; }

    /// <summary>True if the error closes only the channel on which it occurs.</summary>
    public bool IsOfChannel => code is >= ErrorCode.AccessRefused and <= ErrorCode.PreconditionFailed;

    /// <summary>Returns the specification's name of a code, such as <c>NOT_FOUND</c>.</summary>
    public static string NameOf(ErrorCode code) => JsonNamingPolicy.SnakeCaseUpper.ConvertName(code.ToString());

    /// <summary>Returns the error for bytes that are no valid frame.</summary>
    public static ProtocolException FrameError(string explanation) => new(ErrorCode.FrameError, explanation);

    /// <summary>Returns the error for a request that does not fit the state of its channel.</summary>
    public static ProtocolException Precondition(string explanation) => new(ErrorCode.PreconditionFailed, explanation);
}
