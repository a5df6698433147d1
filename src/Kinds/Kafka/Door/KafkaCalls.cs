using Quorate.Core;
using Quorate.Doors.Metrics;
using Quorate.Kafka.Door.Apis;
using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;
using Quorate.Replication;

namespace Quorate.Kafka.Door;

/// <summary>From a request's frame to the frame of its answer.</summary>
internal static class KafkaCalls
{
    // An element of a few bytes becomes an object. This is enough to name every partition of a keyspace.
    private const int MaxElements = 500_000;

    /// <summary>Reads the header of a request.</summary>
    /// <exception cref="MalformedRequestException">It is none, or is not served.</exception>
    public static KafkaCall Read(KafkaSession session, ReadOnlyMemory<byte> frame)
    {
        var request = new WireReader(frame) { MaxElements = MaxElements };
        if (session.Login.TakesBareTokens) { return new KafkaCall(session, KafkaApi.BareToken, version: 0, correlation: 0, request); }
        short key = request.Int16();
        short version = request.Int16();
        int correlation = request.Int32();
        KafkaApi api = KafkaApi.Find(key) ?? throw new MalformedRequestException($"API key {key} is not supported");
        bool isKnown = version >= api.Least && version <= api.Most;
        if (!isKnown && !api.AnswersUnknownVersions(version))
        {
            throw new MalformedRequestException($"version {version} of {api.Name} is not supported");
        }

        session.ClientId = request.ClassicString() ?? "";
        request.IsFlexible = version >= api.Flexible;
        if (isKnown) { request.Tags(); }
        return new KafkaCall(session, api, version, correlation, request);
    }

    /// <summary>Serves a request: its answer is whole when this ends.</summary>
    public static async Task ServeAsync(KafkaCall call)
    {
        long begun = CallMeter.Begin();
        var outcome = CallOutcome.Failed;
        StreamError failure = StreamError.RequestTimedOut;
        TimeSpan took;
        WireWriter answer = call.Answer;
        answer.Begin();
        if (call.Api != KafkaApi.BareToken) { answer.Int32(call.Correlation); }
        answer.IsFlexible = call.Version >= call.Api.Flexible;
        if (call.Api.Key != ApiVersionsApi.Key) { answer.Tags(); } // Its header is the old one in every version, so that all can read it.
        try
        {
            if (call.Session.IsStranger && !call.Api.IsForStrangers)
            {
                // Authentication may have been disabled since the last view. If it has not, the read throws.
                using IReadView view =
                    await call.Session.Keyspace.ReadAsync(ReadLevel.Local, call.Session.Gone).ConfigureAwait(false)
                    ?? throw KafkaKeyspace.NotLoggedIn();
            }

            await call.Api.Serve(call).ConfigureAwait(false);
            (outcome, failure) = (call.Outcome, StreamError.None);
        }
        catch (OperationCanceledException)
        {
            outcome = CallOutcome.Canceled;
            throw;
        }
        catch (MalformedRequestException refusal)
        {
            if (refusal.NeedsLogin) { failure = StreamError.SaslAuthenticationFailed; }
            outcome = CallOutcome.Refused;
            throw;
        }
        catch (CorruptFileException damage)
        {
            call.Session.Keyspace.ReportDamage(damage); // A topic may be the changes of another keyspace.
            throw;
        }
        finally
        {
            took = call.Session.Keyspace.Meter(call.Api).End(outcome, begun);
            call.Audit?.Finish(failure);
        }

        if (call.Audit is { } audit) { await audit.Lines.WaitAsync().ConfigureAwait(false); }
        if (!call.Api.MayOverlap) { call.Times = call.Session.TakeTimes(); }
        KafkaTrace.Note(call, begun, took);
        answer.End();
    }
}
