using System.Net;
using Amazon.Runtime;
using Amazon.Runtime.Internal;
using Amazon.Runtime.Internal.Transform;
using Amazon.SQS;

namespace Quorate.Conformance.Tests.Faults;

/// <summary>Sends requests of SNS through the AWS SDK's pipeline, which signs and retries them.</summary>
/// <remarks>The SDK's SNS package needs an older AWSSDK.Core than the other services, so it cannot be used.</remarks>
internal sealed class SnsClient(AWSCredentials credentials, AmazonSQSConfig config)
    : AmazonSQSClient(credentials, config)
{
    public static AmazonSQSConfig NewConfig() => new() { AuthenticationServiceName = "sns" };

    /// <summary>Sends a form of <see cref="SnsForms"/>.</summary>
    public Task<AmazonWebServiceResponse> SendAsync(string form, CancellationToken stop)
    {
        var options = new InvokeOptions { RequestMarshaller = new Marshaller(), ResponseUnmarshaller = new Parser() };
        return InvokeAsync<AmazonWebServiceResponse>(new FormRequest(form), options, stop);
    }

    private sealed class FormRequest(string form) : AmazonSQSRequest
    {
        public string Form => form;
    }

    private sealed class Marshaller : IMarshaller<IRequest, AmazonWebServiceRequest>
    {
        public IRequest Marshall(AmazonWebServiceRequest input)
        {
            var request = new DefaultRequest(input, "Amazon.SimpleNotificationService");
            foreach (string[] pair in ((FormRequest)input).Form.Split('&').Select(static pair => pair.Split('=')))
            {
                request.Parameters.Add(pair[0], Uri.UnescapeDataString(pair[1]));
            }

            return request;
        }
    }

    private sealed class Parser : XmlResponseUnmarshaller
    {
        public override AmazonWebServiceResponse Unmarshall(XmlUnmarshallerContext input) => new();

        public override AmazonServiceException UnmarshallException(
            XmlUnmarshallerContext input, Exception innerException, HttpStatusCode statusCode)
        {
            ErrorResponse error = XmlErrorResponseUnmarshaller.GetInstance().Unmarshall(input);
            return new(error.Message, innerException, error.Type, error.Code, error.RequestId, statusCode);
        }
    }
}
