using Quorate.Kafka.Door.Apis;
using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;

namespace Quorate.Kafka.Door.Client;

/// <summary>
/// A client of the Kafka protocol. The <c>quorate stream</c> commands and the dashboard send the same requests, over a
/// socket and within the server.
/// </summary>
internal abstract class KafkaClient
{
    /// <summary>Sends a request and reads its response.</summary>
    /// <param name="key">The API key.</param>
    /// <param name="version">The API version.</param>
    /// <param name="write">Writes the request.</param>
    /// <param name="read">Reads the response. If <see cref="Demand"/> throws there, the client may retry.</param>
    /// <param name="stop">Cancels the request.</param>
    /// <param name="more">How long the request itself allows the server to wait.</param>
    /// <exception cref="StreamException">The server has refused the request.</exception>
    public abstract Task<T> AskAsync<T>(
        short key, short version, Action<WireWriter> write, Func<WireReader, T> read, CancellationToken stop,
        TimeSpan more = default);

    /// <summary>Does the same with a described request. The function checks and converts the response.</summary>
    public Task<T> AskAsync<TResponse, T>(
        IRequest<TResponse> request, short version, Func<TResponse, T> read, CancellationToken stop,
        TimeSpan more = default)
        where TResponse : class, IMessage, new() => AskAsync(
            request.ApiKey, version, to => to.Message(request, version), from => read(from.Message<TResponse>(version)),
            stop, more);

    /// <summary>Throws unless the error code is <see cref="StreamError.None"/>.</summary>
    /// <param name="error">The error code of a response.</param>
    /// <param name="subject">The topic, partition or group that it is about.</param>
    /// <param name="reason">The server's own explanation, if the response has one.</param>
    /// <exception cref="IOException">A retry may succeed.</exception>
    /// <exception cref="StreamException">A retry would fail too.</exception>
    public static void Demand(StreamError error, string subject, string? reason = null)
    {
        if (error == StreamError.None) { return; }
        string message = $"{subject}: {Explain(error) ?? reason ?? $"the server refused the request ({error})"}";
        throw IsRetriable(error) ? new IOException(message) : new StreamException(error, message);
    }

    /// <summary>True for the errors that mean that the keyspace has no leader at the moment.</summary>
    public static bool IsRetriable(StreamError error) => error
        is StreamError.RequestTimedOut or StreamError.NotEnoughReplicas or StreamError.NotLeaderOrFollower
        or StreamError.LeaderNotAvailable or StreamError.NotController or StreamError.NotCoordinator
        or StreamError.CoordinatorNotAvailable or StreamError.CoordinatorLoadInProgress
        or StreamError.OffsetNotAvailable or StreamError.UnstableOffsetCommit;

    private static string? Explain(StreamError error) => error switch
    {
        StreamError.UnknownTopicOrPartition => "there is no such topic or partition",
        StreamError.GroupIdNotFound => "there is no such consumer group",
        StreamError.OffsetOutOfRange => "the offset is below the start offset or above the end offset",
        StreamError.InvalidTopic => $"the name is invalid or reserved. {Objection.Of(error).Reason} "
            + "Topics named changes.* are read-only; 'quorate keyspace update NAME --changes on|off' manages them.",
        StreamError.TopicAlreadyExists => "the topic already exists",
        StreamError.TopicDeletionDisabled => "topic deletion is disabled (delete.topic.enable)",
        StreamError.TopicAuthorizationFailed or StreamError.GroupAuthorizationFailed
            or StreamError.ClusterAuthorizationFailed => "permission denied",
        StreamError.MessageTooLarge => "a record is larger than the topic's max.message.bytes",
        StreamError.InvalidRecord => "the topic rejected a record; a compacted topic requires a key in each record",
        StreamError.StorageError => "the disk is full or damaged, the keyspace has reached its --quota-bytes, or the "
            + "audit log fails; see 'quorate health --keyspace NAME'",
        StreamError.OffsetNotAvailable or StreamError.UnstableOffsetCommit => "the offset is not available yet",
        _ => IsRetriable(error) ? "there is no leader" : null,
    };
}

/// <summary>A request failed with a Kafka error code, and a retry would not help.</summary>
/// <param name="error">The error code.</param>
/// <param name="message">The explanation for the user.</param>
internal sealed class StreamException(StreamError error, string message) : Exception(message)
{
    /// <summary>The error code.</summary>
    public StreamError Error { get; } = error;
}
