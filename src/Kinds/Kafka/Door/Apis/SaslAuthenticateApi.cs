using Quorate.Kafka.Door.Access;
using Quorate.Kafka.Door.Wire;
using Quorate.Kafka.Machine;

namespace Quorate.Kafka.Door.Apis;

/// <summary>Takes the tokens of a login, one after the other.</summary>
internal static class SaslAuthenticateApi
{
    /// <summary>Its number.</summary>
    public const short Key = 36;

    /// <summary>Serves it.</summary>
    public static async ValueTask ServeAsync(KafkaCall call)
    {
        SaslAnswer answer = await call.Session.Login.TakeAsync(call.Request.Bytes() ?? default).ConfigureAwait(false);
        call.WriteError(answer.Error);
        call.Answer.String(answer.Message);
        call.Answer.Blob(answer.Token.Span);
        if (call.Version >= 1) { call.Answer.Int64(0); } // He need not log in again.
        call.Answer.Tags();
        call.EndsConnection = answer.Error != StreamError.None;
    }

    /// <summary>Serves a token without a header: the frame is all of it, and so is the answer. Who fails gets none, as from Kafka.</summary>
    public static async ValueTask ServeBareAsync(KafkaCall call)
    {
        WireReader request = call.Request;
        SaslAnswer answer = await call.Session.Login.TakeAsync(request.Rest()).ConfigureAwait(false);
        call.Note(answer.Error);
        call.Answer.Bytes.Raw(answer.Token.Span);
        call.EndsConnection = answer.Error != StreamError.None;
        call.HasAnswer = !call.EndsConnection;
    }
}
