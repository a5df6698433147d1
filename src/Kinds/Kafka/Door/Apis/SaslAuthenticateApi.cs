using Quorate.Kafka.Door.Access;
using Quorate.Kafka.Door.Messages;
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
        SaslAuthenticateRequest request = call.Read<SaslAuthenticateRequest>();
        SaslAnswer answer = await call.Session.Login.TakeAsync(request.Token).ConfigureAwait(false);
        call.Reply(
            new SaslAuthenticateResponse { Error = answer.Error, ErrorMessage = answer.Message, Token = answer.Token });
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
