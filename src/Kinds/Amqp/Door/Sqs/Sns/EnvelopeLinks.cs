using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using Quorate.Amqp.Machine;
using Quorate.Doors.Aws;

namespace Quorate.Amqp.Door.Sqs;

/// <summary>
/// Completes a stored envelope for an SQS client. Parsers of notifications require the fields of a signature, so they
/// are present, but no verifier accepts them.
/// </summary>
internal static class EnvelopeLinks
{
    /// <summary>Returns the envelope with Amazon's remaining fields. As there, FIFO topics have no signature.</summary>
    public static byte[] Add(ReadOnlySpan<byte> envelope, string origin, string subscription)
    {
        string signature = SnsTopic.IsFifoName(subscription[..subscription.LastIndexOf(':')]) ? "" :
            Field("SignatureVersion", "1") + Field("Signature", Convert.ToBase64String("unsigned"u8))
            + Field("SigningCertURL", origin + ServiceChoice.CertificatePath);
        string link = Field("UnsubscribeURL", $"{origin}/?Action=Unsubscribe&SubscriptionArn={subscription}");
        return [.. envelope[..^1], .. Encoding.UTF8.GetBytes(signature + link), .. "}"u8];
    }

    /// <summary>Returns the error for a client that asks for the certificate.</summary>
    public static AwsException NoCertificate() => new(
        "NotFound", "Quorate does not sign SNS messages, so it has no certificate. Turn off their verification.")
    {
        Status = 404,
    };

    private static string Field(string name, string value) =>
        $",\"{name}\":\"{JsonEncodedText.Encode(value, JavaScriptEncoder.UnsafeRelaxedJsonEscaping)}\"";
}
